import { expect } from 'chai'
import { stallMsMin } from '../../../../lib/core/pipeline/confirmation.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import type { Revalidated } from '../../../../lib/model/messages/messages.ts'
import { type Zxid, zxid } from '../../../../lib/model/zxid.ts'
import { create, PipelineWorld } from './pipeline-world.ts'

const read = { kind: 'exists', path: '/a', watch: false } as const

describe('a peer whose process has stalled', () => {
  let world: PipelineWorld
  let session: SessionId
  beforeEach(() => {
    world = new PipelineWorld()
    world.lead()
    session = world.attachNew(1)
  })
  const answer = (question: number, proposed: Zxid): boolean => {
    const { session } = world.asked[question]!
    const message: Revalidated = { kind: 'revalidated', session, valid: false, proposed }
    return world.pipeline.attachments.confirmation.answered(message)
  }
  const applied = (): void => world.pipeline.confirm(world.last, world.now)

  it('C20: answers a read once the leader has confirmed and its last proposal is applied', () => {
    world.pipeline.stalled(world.now)
    world.ask(1, 1, read)
    applied()
    expect(world.said()).to.deep.equal([])
    expect(answer(0, zxid(1, 2))).to.equal(true)
    applied()
    expect(world.said()).to.deep.equal([])
    const other = world.attachNew(2)
    expect(world.last).to.deep.equal(zxid(1, 2))
    applied()
    expect(world.said()).to.deep.equal(['1: 1 error'])
    expect(other).not.to.equal(session)
  })

  it('C20: adds no list of siblings to the event of a deletion, because that list is a read', () => {
    for (const path of ['/a', '/b', '/c']) world.apply(session, 0, create(path).txn)
    const siblingsAfterDeleting = (path: string) => {
      world.apply(session, 0, { kind: 'delete', path, replaces: world.last })
      return world.outbox.take().flatMap(effect => (effect.kind === 'notify' ? [effect.event.siblings] : []))
    }
    for (const [index, path] of ['/a', '/b'].entries())
      world.ask(1, index + 1, { kind: 'addWatch', path, mode: 'persistent', wantsSiblings: true })
    expect(siblingsAfterDeleting('/a')[0]).to.include.members(['b', 'c'])
    world.pipeline.stalled(world.now)
    expect(siblingsAfterDeleting('/b')).to.deep.equal([undefined])
  })

  it('C20: sends a new request after each stall, and ignores the answer to an earlier one', () => {
    world.pipeline.stalled(world.now)
    world.pipeline.stalled(world.now)
    world.ask(1, 1, read)
    answer(0, world.last)
    applied()
    expect(world.said()).to.deep.equal([])
    answer(1, world.last)
    applied()
    expect(world.said()).to.deep.equal(['1: 1 error'])
    // An answer over a new link to the same leader may be to a question over the old one.
    answer(0, world.last)
    world.pipeline.stalled(world.now)
    world.ask(1, 2, read)
    applied()
    expect(world.said()).to.deep.equal([])
  })

  it('submits writes meanwhile, and answers the reads right behind them', () => {
    world.pipeline.stalled(world.now)
    const { request, txn } = create('/a')
    world.ask(1, 1, request)
    world.ask(1, 2, read)
    expect(world.submitted.map(({ cxid }) => cxid)).to.deep.equal([1])
    world.apply(session, 1, txn)
    expect(world.said()).to.deep.equal(['1: 1 created', '1: 2 stat'])
  })

  it('C20: asks the next leader if it has lost its own, or had none during the stall', () => {
    world.pipeline.stalled(world.now)
    world.pipeline.attachments.alone(0)
    world.ask(1, 1, read)
    world.lead()
    expect(world.said()).to.deep.equal([])
    answer(1, world.last)
    applied()
    expect(world.said()).to.deep.equal(['1: 1 error'])

    world.pipeline.attachments.alone(0)
    world.pipeline.stalled(world.now)
    world.lead()
    expect(world.asked.length).to.equal(3)
    expect(world.pipeline.attachments.confirmation.open).to.equal(true)
  })

  it('passes on the answers to the revalidations of its clients', () => {
    const message: Revalidated = { kind: 'revalidated', session, valid: true, proposed: world.last }
    expect(world.pipeline.attachments.confirmation.answered(message)).to.equal(false)
  })

  it('counts half the time between two heartbeats as a stall, and at least 100 ms', () => {
    expect([stallMsMin({ tickMs: 2000 }), stallMsMin({ tickMs: 100 })]).to.deep.equal([500, 100])
  })
})
