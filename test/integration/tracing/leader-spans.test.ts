/** The propagation of a trace context to the leader, and the tracing channel `vivarium:leader`, on virtual time. */
import { expect } from 'chai'
import { type Client, op, text } from '../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { Recorder, TRACEPARENT, TRACESTATE } from './recorder.ts'

const ignore = (): undefined => undefined

describe('the span at the leader', () => {
  let ensemble: Ensemble
  let leader: number
  let from: number
  let zk: Client<string>
  let seen: Recorder
  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    leader = ensemble.leader()!
    from = (leader % 3) + 1
    zk = await ensemble.client(from, { codec: text })
    await zk.create('/a')
    await untilCommitted()
    seen = new Recorder()
  })
  afterEach(async () => {
    seen[Symbol.dispose]()
    await ensemble.close()
  })
  /** The follower answers before the leader commits. */
  const untilCommitted = () => ensemble.advance(50)
  const results = () => seen.leader.map(({ operation, outcome, error }) => [operation, outcome, error?.code])

  it('has the context of the call, and lasts from the arrival to the commit', async () => {
    const began = ensemble.clock.now()
    const { mzxid, mtime } = await zk.chroot('/a').set('/', 'one')
    await untilCommitted()
    const [span] = seen.leader
    expect(span).to.include({ operation: 'setData', path: '/a', session: zk.session.id, leader, from })
    expect(span).to.include({ traceparent: TRACEPARENT, tracestate: TRACESTATE, zxid: mzxid, outcome: 'ok' })
    expect(span!.startTime).to.be.closeTo(mtime, 1)
    expect(span!.durationMs).to.be.above(0)
    expect(span!.durationMs).to.be.below(ensemble.clock.now() - began)
    expect(seen.events.get(span!)).to.deep.equal(['start', 'end', 'asyncStart', 'asyncEnd'])
  })

  it("is there for the leader's own clients too", async () => {
    const own = await ensemble.client(leader)
    const zxid = await own.sync()
    expect(seen.leader).to.have.length(1)
    expect(seen.leader[0]).to.include({ operation: 'sync', leader, from: leader, zxid, outcome: 'ok' })
  })

  it('is one for each write and sync of a call, and none for a read', async () => {
    await zk.get('/a')
    await zk.get('/a', { fresh: true })
    await zk.set('/b', '', { upsert: true })
    await zk.multi([op.check('/a'), op.delete('/b', { version: 7 }), op.delete('/a')]).catch(ignore)
    await zk.reconfigure({}).catch(ignore)
    expect(results()).to.deep.equal([
      ['sync', 'ok', undefined],
      ['setData', 'not-applied', 'NO_NODE'],
      ['create', 'ok', undefined],
      ['multi', 'not-applied', 'BAD_VERSION'],
      ['reconfig', 'not-applied', 'RECONFIG_DISABLED'],
    ])
  })

  it('belongs to its own call among calls with and without a context', async () => {
    const parent = (n: number) => `00-${'a'.repeat(32)}-${`${n + 1}`.padStart(16, '0')}-01`
    const calls = Array.from({ length: 30 }, (_, n) => {
      seen.context = n % 3 === 0 ? {} : { traceparent: parent(n) }
      return zk.set('/a', `${n}`)
    })
    const stats = await Promise.all(calls)
    await untilCommitted()
    const expected = stats.flatMap(({ mzxid }, n) => (n % 3 === 0 ? [] : [[parent(n), undefined, mzxid]]))
    expect(seen.leader.map(({ traceparent, tracestate, zxid }) => [traceparent, tracestate, zxid])).to.eql(expected)
  })

  it('is missing, and the write succeeds, with a wrong context or a request near the limit', async () => {
    // The default limit of a znode's data.
    await zk.set('/a', 'x'.repeat(1_048_486))
    seen.context = { traceparent: TRACEPARENT.toUpperCase() }
    await zk.set('/a', '')
    expect(seen.leader).to.deep.equal([])
  })

  it('ends as unknown with the leadership, and the next leader has a span of its own', async () => {
    const atLeader = await ensemble.client(leader, { sessionTimeoutMs: 40_000 })
    ensemble.partition([[leader], [1, 2, 3].filter(id => id !== leader)])
    const calls = Promise.all([atLeader.create('/b'), atLeader.sync()])
    await ensemble.until(() => seen.leader.length === 2 && ensemble.leader() !== undefined)
    ensemble.heal()
    await calls
    expect(results()).to.deep.equal([
      ['create', 'unknown', 'CONNECTION_LOSS'],
      ['sync', 'unknown', 'CONNECTION_LOSS'],
      ['create', 'ok', undefined],
      ['sync', 'ok', undefined],
    ])
    expect(seen.leader.map(span => span.leader === leader)).to.deep.equal([true, true, false, false])
    expect(seen.open).to.equal(0)
  })

  it('ends as unknown when the peer stops', async () => {
    const own = await ensemble.client(leader)
    ensemble.partition([[leader]])
    void own.create('/b').catch(ignore)
    await ensemble.advance(1)
    ensemble.kill(leader)
    await ensemble.advance(1)
    expect(results()).to.deep.equal([['create', 'unknown', 'CLOSED']])
  })
})
