/** Concurrent calls that create missing znodes and parents. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { type Client, Permission, type Stat, sharedMap, text } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

const UPSERT = { upsert: true, parents: true }

describe('concurrent upserts', () => {
  let ensemble: Ensemble
  let zk: Client<string>
  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1, networkMs: 2 })
    zk = await ensemble.client([1, 2, 3].find(id => id !== ensemble.leader())!, { codec: text })
  })
  afterEach(() => ensemble.close())

  const lastZxid = async () => Number((await zk.set('/', '')).mzxid)
  /** Makes the calls at once, and returns the txns for each. */
  async function txnsOf(count: number, call: (n: number) => Promise<unknown>): Promise<number> {
    const before = await lastZxid()
    await ensemble.run(Promise.all(upTo(count).map(call)))
    return ((await lastZxid()) - before - 1) / count
  }

  const shapes: Record<string, (n: number) => string> = {
    'one missing parent': n => `/a/b/${n}`,
    'a missing parent of their own': n => `/a/${n}/b/c`,
    'the root': n => `/${n}`,
  }
  for (const [shape, pathOf] of Object.entries(shapes))
    it(`take little more than one txn each below ${shape}`, async () => {
      const set = async (n: number) => {
        const stat = await zk.at(pathOf(n)).set(`${n}`, UPSERT)
        expect(await zk.get(pathOf(n))).to.deep.include({ value: `${n}`, stat })
      }
      expect(await txnsOf(250, set)).to.be.below(1.2)
    })

  it('share their parents also for update, create and a shared map', async () => {
    const map = await sharedMap<number>(zk, '/map/of/numbers')
    expect(await txnsOf(100, n => zk.update(`/a/b/${n}`, () => 'x', UPSERT))).to.be.below(0.2)
    expect(await txnsOf(100, n => zk.create(`/c/d/${n}`, 'x', { parents: true }))).to.be.below(2.2)
    expect(await txnsOf(100, n => map.set(`${n}`, n))).to.be.below(3.2)
  })

  it('leave the last value at one path, and count each as a write', async () => {
    const stats = await ensemble.run(Promise.all(upTo(5).map(n => zk.chroot('/app').set('/a/b', `${n}`, UPSERT))))
    expect(stats.map(({ version }) => version)).to.deep.equal([0, 1, 2, 3, 4])
    expect((await zk.get('/app/a/b')).value).to.equal(`${upTo(5).at(-1)}`)
  })

  it('take effect in the order of their calls at each path', () => {
    const call = fc.record({
      path: fc.constantFrom('/a', '/b', '/x/a', '/x/b', '/y/a', '/x/y/a'),
      afterMs: fc.constantFrom(0, 0, 1, 2, 4),
    })
    let runs = 0
    const property = fc.property(fc.array(call, { minLength: 8, maxLength: 8 }), async given => {
      const root = `/run-${runs++}`
      const calls: Promise<Stat>[] = []
      for (const { path, afterMs } of given) {
        if (afterMs > 0) await ensemble.advance(afterMs)
        calls.push(calls.length % 2 ? zk.chroot(root).set(path, '', UPSERT) : zk.set(root + path, '', UPSERT))
      }
      const versions = (await ensemble.run(Promise.all(calls))).map(({ version }) => version)
      const earlier = given.map(({ path }, at) => given.slice(0, at).filter(each => each.path === path).length)
      expect(versions).to.deep.equal(earlier)
    })
    return fc.assert(property, { numRuns: 60 })
  })

  it('have their own limits and errors while they wait for the first one at their path', async () => {
    const first = zk.set('/a/b/c', 'first', UPSERT)
    // Its answer follows the refusal of that set.
    await zk.exists('/a')
    await ensemble.advance(0)
    const stop = new AbortController()
    const calls = [
      refused(zk.set('/a/b/c', 'aborted', { ...UPSERT, signal: stop.signal }), 'ABORTED', 'not-applied'),
      refused(zk.set('/a/b/c', 'late', { ...UPSERT, timeout: 1 }), 'CONNECTION_LOSS', 'not-applied'),
      refused(zk.set('/a/b/c', 'x'.repeat(2_000_000), UPSERT), 'DATA_TOO_LARGE', 'not-applied'),
    ]
    stop.abort()
    await ensemble.run(Promise.all([first, ...calls]))
    expect((await zk.get('/a/b/c')).value).to.equal('first')
  })

  it('send few requests each if all are refused at one path', async () => {
    expect(await txnsOf(100, () => refused(zk.set('/no/parent', '', { upsert: true }), 'NO_NODE'))).to.be.below(5)
  })

  it('keep the value of a znode that is also a parent', async () => {
    const paths = ['/a/b/c', '/a', '/a/b', '/a/d']
    await ensemble.run(Promise.all(paths.map(path => zk.set(path, path, UPSERT))))
    for (const path of paths) expect((await zk.get(path)).value).to.equal(path)
  })

  it('fail one by one, each with its own error', async () => {
    const allow = (perms: number) => ({ acl: [{ perms, scheme: 'world', id: 'anyone' }] })
    await zk.create('/closed/open', '', { parents: true })
    await zk.setAcl('/closed', allow(Permission.READ).acl)
    await zk.create('/brief', '', { ephemeral: true })
    zk = await ensemble.client(1, { codec: text, identities: [] })
    const calls = [
      refused(zk.set('/no/parents', 'x', { upsert: true }), 'NO_NODE', 'not-applied'),
      zk.set('/new/a', 'x', UPSERT),
      refused(zk.set(`/closed${'/a'.repeat(30)}`, 'x', UPSERT), 'NO_AUTH', 'not-applied'),
      refused(zk.set(`/closed${'/b'.repeat(30)}`, 'x', UPSERT), 'NO_AUTH', 'not-applied'),
      zk.set('/closed/open/a', 'x', UPSERT),
      refused(zk.set('/brief/a', 'x', UPSERT), 'NO_CHILDREN_FOR_EPHEMERALS', 'not-applied'),
      ...upTo(3).map(n => zk.set(`/new/large-${n}`, 'x'.repeat(600_000), UPSERT)),
    ]
    await ensemble.run(Promise.all(calls))
    expect([await zk.exists('/no'), await zk.countDescendants('/new')]).to.deep.equal([undefined, 4])
    expect((await zk.get('/closed/open/a')).value).to.equal('x')
  })

  it('keep their own signal and timeout', async () => {
    await using single = await openEnsemble(1, { seed: 1, diskMs: 0 })
    const own = await single.client(1, { codec: text })
    const stop = new AbortController()
    const calls = [
      refused(own.set('/a', 'x', { ...UPSERT, signal: stop.signal }), 'ABORTED', 'unknown'),
      refused(own.set('/b', 'x', { ...UPSERT, timeout: 100 }), 'CONNECTION_LOSS', 'unknown'),
    ]
    const last = own.set('/c', 'x', UPSERT)
    // Its answer follows the refusals of the three sets, and comes before that of the shared create.
    await own.exists('/a')
    single.pause(1)
    single.clock.schedule(50, () => stop.abort())
    single.clock.schedule(200, () => single.resume(1))
    expect((await single.run(Promise.all(calls))).map(({ path }) => path)).to.deep.equal(['/a', '/b'])
    expect((await last).czxid).to.equal((await own.exists('/a'))?.czxid)
  })
})
