/** The limits, retries and refusals of the recipes that grant a lease from a wait queue. */
import { expect } from 'chai'
import { throwError } from 'rxjs'
import type { CreateStep } from '../../../lib/client/calls/transaction.ts'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { text } from '../../../lib/client/values/codec.ts'
import { type Client, ZooKeeperError } from '../../../lib/index.ts'
import { Lock, lead, ReadWriteLock, Semaphore, type WaitOptions } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { contentOf, resultOf } from '../../support/peers/observations.ts'

type Use = (zk: Client, path: string, work: () => unknown, limits?: WaitOptions) => Promise<unknown>
const uses: Record<string, Use> = {
  Lock: (zk, path, work, limits) => new Lock(zk, path).run(work, limits),
  ReadWriteLock: (zk, path, work, limits) => new ReadWriteLock(zk, path).write.run(work, limits),
  Semaphore: (zk, path, work, limits) => new Semaphore(zk, path, { permits: 1 }).run(work, limits),
  lead: (zk, path, work, limits) => lead(zk, path, async () => work(), limits),
}
const done = () => 'done'

describe('a wait for a lease', () => {
  let ensemble: Ensemble
  let zk: Client
  let follower: number

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    follower = (ensemble.leader()! % 3) + 1
    zk = await ensemble.client(follower, { identities: [] })
  })
  afterEach(() => ensemble.close())

  const cutOff = () => ensemble.partition([[1, 2, 3].filter(id => id !== follower)])

  /** The outcome of a call, and the virtual time that it took. */
  async function timed(call: () => Promise<unknown>): Promise<[string, number]> {
    const began = ensemble.clock.now()
    const code = await ensemble.run(resultOf(call()))
    return [code, ensemble.clock.now() - began]
  }

  for (const [recipe, use] of Object.entries(uses)) {
    it(`of ${recipe} with timeout 0 takes what is free, and waits for no holder`, async () => {
      const again = () => timed(() => use(zk, '/r', done, { timeout: 0 }))
      const [code, ms] = (await ensemble.run(use(zk, '/r', again, { timeout: 0 }))) as [string, number]
      expect([code, ms < 100]).to.deep.equal(['OPERATION_TIMEOUT', true])
      expect((await timed(() => use(zk, '/r', done, { timeout: 2 ** 31 - 1 })))[0]).to.equal('done')
      cutOff()
      for (const timeout of [0, 1]) {
        const [code, ms] = await timed(() => use(zk, '/r', done, { timeout }))
        expect([code, Math.round(ms)]).to.deep.equal(['OPERATION_TIMEOUT', timeout || 5000])
      }
    })

    it(`of ${recipe} rejects at once where it can never succeed`, async () => {
      await zk.create('/ephemeral', undefined, { ephemeral: true })
      await zk.create('/forbidden', undefined, { acl: [{ perms: 1, scheme: 'world', id: 'anyone' }] })
      const refusals = [
        ['NO_CHILDREN_FOR_EPHEMERALS', zk, '/ephemeral/a/b'],
        ['NO_AUTH', zk, '/forbidden/a/b'],
        ['NO_NODE', zk.chroot('/missing'), '/a/b'],
        ['NO_NODE', zk.chroot('/missing'), '/'],
      ] as const
      for (const [expected, client, path] of refusals) {
        const [code, ms] = await timed(() => use(client, path, done))
        expect([code, ms < 100]).to.deep.equal([expected, true])
      }
    })

    it(`of ${recipe} backs off while its znode keeps vanishing, and times out with that cause`, async () => {
      let writes = 0
      const inText = zk.withCodec(text)
      const multi = inText.multi.bind(inText)
      // Each znode seems to belong to a session that has ended.
      const ownerless = async (steps: CreateStep<string>[]) => {
        writes++
        return (await multi(steps)).map(made => made && { ...made, stat: { ...made.stat, ephemeralOwner: 0n } })
      }
      Object.assign(zk, { withCodec: () => Object.assign(inText, { multi: ownerless }) })
      Object.assign(internalsOf(zk), { withoutStoreWait: () => zk })
      const error = await ensemble.run(use(zk, '/r', done, { timeout: 5_000 }).catch(error => error))
      expect(error).to.include({ code: 'OPERATION_TIMEOUT' }).and.have.nested.property('cause.code', 'NO_NODE')
      expect(writes).to.be.below(15)
    })
  }

  it('does not sleep for a new path', async () => {
    const lone = await openEnsemble(1, { seed: 1, diskMs: 0.1 })
    const lock = new Lock(await lone.client(1), '/a/b/c')
    const began = lone.clock.now()
    await lock.acquire()
    expect(lone.clock.now() - began).to.be.below(10)
    await lone.close()
  })

  it('of lead backs off while it keeps losing its lease', async () => {
    let terms = 0
    const stopping = new AbortController()
    const lose = async ({ path, lost }: { path: string; lost: Promise<unknown> }) => {
      terms += 1
      await Promise.all([zk.delete(path), lost])
    }
    const leading = resultOf(lead(zk, '/r', lose, { signal: stopping.signal }))
    await ensemble.advance(5_000)
    stopping.abort()
    expect(await ensemble.run(leading)).to.equal('ABORTED')
    expect(terms).to.be.within(5, 15)
  })

  it('of lead rejects with the cause if no lease can be watched', async () => {
    zk.exists$ = () => throwError(() => new ZooKeeperError('UNIMPLEMENTED', 'addWatch')) as never
    expect((await timed(() => lead(zk, '/r', lease => lease.lost)))[0]).to.equal('UNIMPLEMENTED')
  })

  it('ends with a release that honours its limits, and continues after them', async () => {
    const lease = await new Lock(zk, '/r').acquire()
    cutOff()
    expect((await timed(() => lease.release({ timeout: 100 })))[0]).to.equal('OPERATION_TIMEOUT')
    expect(await resultOf(lease.release({ signal: AbortSignal.abort() }))).to.equal('ABORTED')
    ensemble.heal()
    await ensemble.run(lease.release('SIGTERM' as never))
    expect(await contentOf(await ensemble.client(ensemble.leader()!), '/r')).to.deep.equal([])
  })
})
