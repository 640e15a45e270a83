/** The tracing channel `vivarium:call`, on virtual time. docs/operating/tracing.md. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { tracingChannel } from 'node:diagnostics_channel'
import { inspect } from 'node:util'
import { expect } from 'chai'
import { type CallOperation, type CallSpan, Client, json, OPEN_ACL_UNSAFE, op, text } from '../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { Recorder } from './recorder.ts'

const ignore = (): undefined => undefined

describe('the span of a call', () => {
  let ensemble: Ensemble
  let zk: Client<string>
  let seen: Recorder
  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await ensemble.client(1, { codec: text })
    await zk.create('/a', 'one')
    seen = new Recorder()
  })
  afterEach(async () => {
    seen[Symbol.dispose]()
    await ensemble.close()
  })

  it('is one for each method that sends requests, however many requests it takes', async () => {
    const calls: Record<CallOperation, () => Promise<unknown>> = {
      create: () => zk.create('/b/c/d', '', { parents: true }),
      get: () => zk.get('/a', { fresh: true }),
      exists: () => zk.exists('/a'),
      set: () => zk.set('/e', '', { upsert: true }),
      update: () => zk.update('/a', value => `${value}!`),
      walk: async () => {
        for await (const _ of zk.walk('/b'));
      },
      delete: () => zk.delete('/b', { recursive: true }),
      getChildren: () => zk.getChildren('/'),
      getEphemerals: () => zk.getEphemerals(),
      countDescendants: () => zk.countDescendants('/'),
      whoAmI: () => zk.whoAmI(),
      multi: () => zk.multi([op.check('/a')]),
      transact: () => zk.transact(async tx => tx.set('/a', await tx.get('/a'))),
      multiRead: () => zk.multiRead([op.get('/a')]),
      history: () => zk.history('/a').catch(ignore),
      getAt: () => zk.getAt('/a', 1n).catch(ignore),
      diff: () => zk.diff(1n, 2n, '/a').catch(ignore),
      restoreAt: () => zk.restoreAt('/a', 1n).catch(ignore),
      getAcl: () => zk.getAcl('/a'),
      setAcl: () => zk.setAcl('/a', OPEN_ACL_UNSAFE),
      addAuth: () => zk.addAuth('digest', 'a:b'),
      sync: () => zk.sync(),
      reach: () => zk.reach(zk.position()),
      reconfigure: () => zk.reconfigure({}).catch(ignore),
      memberList: () => zk.memberList(),
      mirror: async () => (await zk.mirror('/a')).close(),
    }
    for (const call of Object.values(calls)) await call()
    expect(seen.calls.map(({ operation }) => operation)).to.deep.equal(Object.keys(calls))
    // A follower may answer a call before the leader has ended its span of it.
    await ensemble.advance(100)
    expect(seen.open).to.equal(0)
    const others = Object.getOwnPropertyNames(Client.prototype).filter(name => !(name in calls || name.endsWith('$')))
    expect(others).to.have.members(['at', 'withCodec', 'chroot', 'session', 'signal', 'position', 'close'])
  })

  it('has the zxid of a write, and that of the state which a read saw', async () => {
    const { mzxid } = await zk.set('/a', 'two')
    await zk.chroot('/a').get('/')
    const common = { session: zk.session.id, zxid: mzxid, outcome: 'ok', error: undefined }
    expect(seen.calls[0]).to.include({ operation: 'set', path: '/a', ...common })
    expect(seen.calls[1]).to.include({ operation: 'get', path: '/', ...common })
    expect(seen.events.get(seen.calls[0]!)).to.deep.equal(['start', 'end', 'asyncStart', 'asyncEnd'])
  })

  it('has the code and the outcome of a failure, and the application gets the error', async () => {
    const before = await zk.sync()
    expect(await zk.create('/a').catch(error => error)).to.include({ code: 'NODE_EXISTS', path: '/a' })
    await zk.get(7 as never).catch(ignore)
    ensemble.partition([[1], [2, 3]])
    await zk.set('/a', 'two', { timeout: 100 }).catch(ignore)
    const failed = seen.calls.slice(1)
    expect(failed.map(({ path, zxid, outcome, error }) => [path, zxid, outcome, error?.code])).to.deep.equal([
      ['/a', before + 1n, 'not-applied', 'NODE_EXISTS'],
      [undefined, undefined, 'not-applied', 'BAD_ARGUMENTS'],
      ['/a', undefined, 'unknown', 'CONNECTION_LOSS'],
    ])
    expect(seen.events.get(failed[0]!)).to.deep.equal(['start', 'end', 'error', 'asyncStart', 'asyncEnd'])
  })

  it('O2: has no value and no secret, also when an error quotes them', async () => {
    await zk.set('/a', 'MARKER')
    await zk.get('/a')
    await zk.addAuth('digest', 'MARKER:MARKER')
    await zk.setAcl('/a', [...OPEN_ACL_UNSAFE, { perms: 1, scheme: 'digest', id: 'MARKER:x' }])
    await zk.whoAmI()
    const errors = [
      await zk.withCodec(json).get('/a').catch(inspect),
      await zk.update('/a', value => Promise.reject(new Error(value))).catch(inspect),
    ]
    for (const error of errors) expect(error).to.contain('MARKER')
    expect(seen.calls.at(-1)).to.include({ outcome: 'not-applied' }).and.nested.include({ 'error.code': undefined })
    expect(inspect([seen.calls, seen.leader], { depth: null, showHidden: true })).not.to.match(/MARKER|Uint8Array/)
  })

  it('ends when a walk is left or fails', async () => {
    for await (const _ of zk.walk('/')) break
    await zk.walk('no path').next().catch(ignore)
    zk.walk('/never-begun')
    expect(seen.calls.map(({ outcome }) => outcome)).to.deep.equal(['ok', 'not-applied'])
    expect(seen.open).to.equal(0)
  })

  it('runs the call in a store that is bound to the start', async () => {
    const store = new AsyncLocalStorage<unknown>()
    const { start } = tracingChannel<CallSpan, unknown>('vivarium:call')
    start.bindStore(store, span => span.operation)
    try {
      expect((await zk.update('/a', () => `${store.getStore()}`)).value).to.equal('update')
    } finally {
      start.unbindStore(store)
      store.disable()
    }
  })

  it('leaves an awaited answer before a later event (W1), and the answers in order (C2)', async () => {
    const order: string[] = []
    const events = zk.events$('/a').subscribe(() => order.push('event'))
    await zk.sync()
    const note = async (name: string, call: Promise<unknown>) => void order.push(await call.then(() => name))
    await Promise.all([note('create', zk.create('/b')), note('get', zk.get('/b')), note('set', zk.set('/a', 'two'))])
    events.unsubscribe()
    expect(order).to.deep.equal(['create', 'get', 'event', 'set'])
  })
})
