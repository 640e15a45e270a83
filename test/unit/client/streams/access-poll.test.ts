/** What the polls for new ACLs cost, over a scripted channel. */
import { expect } from 'chai'
import { Session } from '../../../../lib/client/session/session.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/index.ts'
import { errorResponse } from '../../../../lib/model/messages/response.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { record } from '../../../support/peers/observations.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

describe('W22: the poll for new ACLs', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
  })
  afterEach(() => closeWorld(w))

  async function readsWithin(ms: number): Promise<string[]> {
    const reads: string[] = []
    await settled()
    w.channel.script = request => void ('path' in request && reads.push(`${request.kind} ${request.path}`))
    await w.clock.advance(ms)
    return reads
  }

  it('makes ten reads a second at most, reaches each stream, and does not delay a mirror', async () => {
    for (let at = 0; at < 300; at++) record(w.zk.data$(`/${at}`))
    await w.zk.mirror('/mirror')
    await w.clock.advance(9999)
    const seconds: string[][] = []
    while (seconds.length < 32) seconds.push(await readsWithin(1000))
    expect(Math.max(...seconds.map(({ length }) => length))).to.equal(10)
    expect(new Set(seconds.flat()).size).to.equal(301)
    expect(seconds[0]).to.include('exists /mirror')
    await w.zk.close()
    expect(w.clock.pending, 'R3').to.equal(0)
  })

  it('reads no subtree again for changes that the watch has reported', async () => {
    record(w.zk.subtree$('/a'))
    await w.zk.mirror('/a')
    await w.zk.create('/a', '1')
    await w.zk.set('/a', '2')
    expect(await readsWithin(25_000)).to.deep.equal(Array(4).fill('exists /a'))
  })

  it('emits nothing for a new ACL that hides nothing', async () => {
    await w.zk.create('/a', '1')
    const streams = [record(w.zk.data$('/a')), record(w.zk.subtree$('/a'))]
    await w.zk.setAcl('/a', OPEN_ACL_UNSAFE)
    await w.clock.advance(15_000)
    expect(await readsWithin(10_000)).to.deep.equal(['exists /a', 'exists /a'])
    expect(streams.map(({ values }) => values.length)).to.deep.equal([1, 1])
  })

  it('sends nothing without a quorum', async () => {
    record(w.zk.data$('/a'))
    await settled()
    w.channel.setServing(false)
    expect(await readsWithin(25_000)).to.deep.equal([])
  })

  it('ignores a reply that comes after the last subscriber has left', async () => {
    const states = record(w.zk.subtree$('/a'))
    await settled()
    w.channel.hold()
    await w.clock.advance(10_001)
    states.stop()
    w.ensemble.create('/a')
    w.channel.release()
    expect(await readsWithin(25_000)).to.deep.equal([])
  })

  it('leaves no subscriber waiting that arrives while it finds the znode hidden', async () => {
    record(w.zk.data$('/a'))
    await settled()
    w.channel.hold()
    w.channel.script = ({ kind }) => (kind === 'removeWatches' ? undefined : errorResponse('NO_AUTH'))
    await w.clock.advance(10_001)
    w.channel.release()
    w.channel.hold()
    await settled()
    const late = record(w.zk.data$('/a'))
    w.channel.release()
    await settled()
    expect(late.ends).to.deep.equal(['NO_AUTH'])
  })

  it('does not run for a client with all rights', async () => {
    await using ensemble = await openEnsemble(1)
    record((await ensemble.client(1)).data$('/all'))
    record((await ensemble.client(1, { identities: [] })).data$('/some'))
    const polled: string[] = []
    const undo = replaceMethod(Session.prototype, 'sendInternal', send => {
      return function (this: Session, request, answered, failed) {
        if (request.kind === 'exists') polled.push(request.path)
        send.call(this, request, answered, failed)
      }
    })
    await ensemble.advance(15_000).finally(undo)
    expect(polled).to.deep.equal(['/some'])
  })
})
