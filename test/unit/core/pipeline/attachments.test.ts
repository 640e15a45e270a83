import { expect } from 'chai'
import type { SessionId } from '../../../../lib/model/ids.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { create, PipelineWorld } from './pipeline-world.ts'

const right = new Uint8Array(16).fill(1)
const wrong = new Uint8Array(16)

describe('an attachment', () => {
  let world: PipelineWorld
  beforeEach(() => {
    world = new PipelineWorld()
    world.lead()
  })

  it('C3: is refused if its client has seen more than this replica has', () => {
    world.attach(1, { lastZxidSeen: zxid(1, 1) })
    expect(world.said()).to.deep.equal(['1: detached CONNECTION_LOSS'])
    expect(world.pipeline.table.size).to.equal(0)
    expect(world.submitted).to.deep.equal([])
  })

  it('of a new session begins when that is created, and earlier requests wait', () => {
    world.attach(1)
    world.ask(1, 1, create('/a').request)
    const asked = world.submitted.map(({ request }) => request.kind)
    expect(asked).to.deep.equal(['createSession'])
    const { session } = world.submitted[0]!
    world.apply(session, 0, { kind: 'createSession', session, timeoutMs: 9000, password: right })
    expect(world.said()).to.deep.equal(['1: attached 9000'])
    expect(world.submitted.map(({ request }) => request.kind)).to.deep.equal(['createSession', 'create'])
  })

  it('ends with its session, and requests behind the close have no effect', () => {
    const session = world.attachNew(1)
    world.ask(1, 1, { kind: 'closeSession' })
    world.ask(1, 2, create('/a').request)
    world.apply(session, 1, { kind: 'closeSession', session })
    expect(world.said()).to.deep.equal(['1: 1 done', '1: 2 SESSION_EXPIRED not-applied', '1: detached CLOSED'])
  })

  it('fails submitted requests as unknown and the others as not applied, when a snapshot replaces the state', () => {
    world.attachNew(1)
    world.ask(1, 1, create('/a').request)
    world.pipeline.attachments.alone(0)
    world.ask(1, 2, create('/b').request)
    world.pipeline.stateReplaced()
    expect(world.said()).to.deep.equal([
      '1: 1 CONNECTION_LOSS unknown',
      '1: 2 CONNECTION_LOSS not-applied',
      '1: detached CONNECTION_LOSS',
    ])
    expect(world.pipeline.table.outstanding).to.equal(0)
  })
})

describe('an attachment whose session comes from elsewhere, or goes', () => {
  let world: PipelineWorld
  let session: SessionId
  beforeEach(() => {
    world = new PipelineWorld()
    world.lead()
    session = world.attachNew(1)
  })

  it('S7: a client with a wrong password does not get the answer meant for one that has left', () => {
    world.leave(1)
    world.attach(2, { resume: { session, password: right } })
    world.leave(2)
    world.attach(3, { resume: { session, password: wrong } })
    expect(world.asked.length).to.equal(2)
    world.revalidated(session, true)
    expect(world.said()).to.deep.equal([])
    world.revalidated(session, false)
    expect(world.said()).to.deep.equal(['3: detached SESSION_EXPIRED'])
  })

  it('S7: a wrong password neither detaches nor delays the client that has the session', () => {
    world.attach(2, { resume: { session, password: wrong } })
    world.ask(1, 1, create('/a').request)
    expect(world.submitted.map(({ cxid }) => cxid)).to.deep.equal([1])
    world.revalidated(session, false)
    expect(world.said()).to.deep.equal(['2: detached SESSION_EXPIRED'])
    world.apply(session, 1, create('/a').txn)
    expect(world.said()).to.deep.equal(['1: 1 created'])
  })

  it('S6: holds back requests of the former attachment during the revalidation, since cxids repeat', () => {
    world.attach(2, { resume: { session, password: right } })
    world.ask(1, 1, create('/old').request)
    expect(world.submitted).to.deep.equal([])
    world.revalidated(session, true)
    world.ask(2, 1, create('/new').request)
    expect(world.said()).to.deep.equal([
      '1: 1 SESSION_MOVED not-applied',
      '1: detached SESSION_MOVED',
      '2: attached 9000',
    ])
    expect(world.submitted.map(({ request }) => 'path' in request && request.path)).to.deep.equal(['/new'])
  })

  it('submits the waiting requests if the resuming client leaves before the answer', () => {
    world.attach(2, { resume: { session, password: right } })
    world.ask(1, 1, create('/a').request)
    world.leave(2)
    world.revalidated(session, true)
    expect(world.submitted.map(({ cxid }) => cxid)).to.deep.equal([1])
  })

  it('S6: is detached when a txn is applied that its session submitted at another peer', () => {
    world.apply(session, 1, create('/new').txn)
    expect(world.said()).to.deep.equal(['1: detached SESSION_MOVED'])
  })

  it('S8: has the timeout of its new connection, if that is the shorter one', () => {
    world.attach(2, { resume: { session, password: right }, timeoutMs: 5000 })
    world.revalidated(session, true)
    expect(world.said()).to.deep.equal(['1: detached SESSION_MOVED', '2: attached 5000'])
  })

  it('S8: keeps the timeout that the leader uses, if a longer one is requested', () => {
    world.attach(2, { resume: { session, password: right }, timeoutMs: 40_000 })
    world.revalidated(session, true)
    expect(world.said()).to.deep.equal(['1: detached SESSION_MOVED', '2: attached 9000'])
    world.pipeline.attachments.tick(9000, true)
    expect(world.said()).to.deep.equal(['2: detached SESSION_EXPIRED'])
  })
})

describe('the lease of an attachment', () => {
  it('S2: starts when the session is requested from a leader, not while there is no leader', () => {
    const world = new PipelineWorld()
    world.attach(1)
    world.now = { monotonic: 60_000, wall: 0 }
    world.lead()
    const { session, cxid } = world.submitted.shift()!
    world.apply(session, cxid, { kind: 'createSession', session, timeoutMs: 9000, password: right })
    world.pipeline.attachments.tick(60_000, true)
    expect(world.said()).to.deep.equal(['1: attached 9000'])
    world.pipeline.attachments.tick(69_000, true)
    expect(world.said()).to.deep.equal(['1: detached SESSION_EXPIRED'])
  })

  describe('that has expired when the session is created', () => {
    let world: PipelineWorld
    const later = (ms: number): void => {
      world.now = { monotonic: world.now.monotonic + ms, wall: 0 }
    }
    /** Creates the session this long after it was requested, as with a slow disk. */
    const create = (ms: number): void => {
      const { session, cxid } = world.submitted.shift()!
      later(ms)
      world.apply(session, cxid, { kind: 'createSession', session, timeoutMs: 9000, password: right })
    }
    beforeEach(() => {
      world = new PipelineWorld()
      world.lead()
    })

    it('C16: keeps the session from an embedded client, since its expiry may be proposed already', () => {
      world.attach(1)
      world.ask(1, 1, { kind: 'closeSession' })
      create(9000)
      expect(world.said()).to.deep.equal(['1: 1 SESSION_EXPIRED not-applied', '1: detached SESSION_EXPIRED'])
      expect(world.submitted).to.deep.equal([])
      expect(world.pipeline.table.size).to.equal(0)
    })

    it('C16: does the same for a resumed session', () => {
      world.attach(1, { resume: { session: '0900000000000001' as SessionId, password: right }, timeoutMs: 4000 })
      later(4000)
      world.revalidated('0900000000000001' as SessionId, true)
      expect(world.said()).to.deep.equal(['1: detached SESSION_EXPIRED'])
    })

    it('does not affect a remote client, which gets its session and then the expiry', () => {
      world.attach(1, { embedded: false })
      create(9000)
      expect(world.said()).to.deep.equal(['1: attached 9000'])
    })

    it('still holds for a session that is created in time', () => {
      world.attach(1)
      create(8909)
      expect(world.said()).to.deep.equal(['1: attached 9000'])
    })
  })
})
