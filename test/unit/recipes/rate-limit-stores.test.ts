/** The stores for frameworks on virtual time: outages, long windows, and the limiters of vivarium 0.3. */
import 'reflect-metadata'
import { ThrottlerStorageService } from '@nestjs/throttler'
import { expect } from 'chai'
import type { Options } from 'express-rate-limit'
import type { Client } from '../../../lib/index.ts'
import { VivariumStore, type VivariumStoreOptions } from '../../../lib/integrations/express-rate-limit/index.ts'
import { VivariumThrottlerStorage } from '../../../lib/integrations/nestjs/throttler/index.ts'
import { RateLimiter } from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { upTo } from '../../support/peers/observations.ts'

const { TEST_SEED = '1' } = process.env

function storeOf(zk: Client, middleware: Partial<Options>, options?: VivariumStoreOptions): VivariumStore {
  const store = new VivariumStore(zk, '/limits/api', options)
  store.init({ limit: 2, windowMs: 60_000, ...middleware } as Options)
  return store
}

describe('VivariumStore', () => {
  it('follows passOnStoreError without a quorum, delays no hit, and rejects no decrement', async () => {
    await using ensemble = await openEnsemble(3, { seed: 1 })
    const zk = await ensemble.client(1)
    const stores = [
      storeOf(zk, { passOnStoreError: true }),
      storeOf(zk, { passOnStoreError: true }, { whenUnavailable: 'refuse' }),
      storeOf(zk, { limit: () => 5 }, { limit: () => 2 }),
      storeOf(zk, { limit: 0 }),
    ]
    ensemble.partition([[1], [2, 3]])
    const hitsOf = (store: VivariumStore) =>
      store.increment('ada').then(
        ({ totalHits }) => totalHits,
        ({ code }) => code,
      )
    const { MAX_SAFE_INTEGER } = Number
    expect(await Promise.all(stores.map(hitsOf))).to.deep.equal([
      'OPERATION_TIMEOUT',
      MAX_SAFE_INTEGER,
      MAX_SAFE_INTEGER,
      1,
    ])
    expect(await stores[0]!.decrement('ada')).to.equal(undefined)
  })

  it('counts a flood of refusals one by one, with few writes', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const store = storeOf(zk, {})
    const before = await zk.sync()
    for (const hit of upTo(1000)) expect((await store.increment('ada')).totalHits).to.equal(hit)
    expect(Number((await zk.sync()) - before)).to.be.below(100)
  })

  it('moves the keys of a limiter that 0.3 made for its option limit', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const former = new RateLimiter(zk, '/limits/api/2-per-60000ms', { limit: 2, windowMs: 60_000 })
    await former.take('ada')
    expect((await storeOf(zk, { limit: () => 2 }, { limit: () => 2 }).increment('ada')).totalHits).to.equal(2)
    expect(await zk.getChildren('/limits/api')).to.deep.equal(['tokens'])
  })
})

describe('VivariumThrottlerStorage', function () {
  this.timeout(30_000)

  const cases = [true, false].flatMap(durable =>
    [0, 2100, 5100, 9100].map(blockDuration => ({ durable, blockDuration })),
  )
  for (const { durable, blockDuration } of cases)
    it(`decides as the throttler's own storage: ttl 5100, blockDuration ${blockDuration}, durable ${durable}`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const { clock } = ensemble
      const storages = [await ensemble.client(1), await ensemble.client(1)].map(
        zk => new VivariumThrottlerStorage(zk, '/limits', { durable }),
      )
      const own = new ThrottlerStorageService()
      const began = clock.now()
      for (const hit of upTo(40)) {
        await ensemble.advance(began + hit * 800 + (hit > 25 ? 4000 : 0) - clock.now())
        const restore = replaceMethod(Date, 'now', () => () => Math.round(clock.now()))
        const expected = await own.increment('ada', 5100, 3, blockDuration, 'a/b').finally(restore)
        const { isBlocked, totalHits } = await storages[hit % 2]!.increment('ada', 5100, 3, blockDuration, 'a/b')
        expect(expected, `hit ${hit}`).to.include(isBlocked ? { isBlocked } : { isBlocked, totalHits })
      }
      own.onApplicationShutdown()
    })

  for (const durable of [true, false])
    it(`decides random sequences as the throttler's own storage: durable ${durable}`, async () => {
      const random = new SeededRandom(Number(TEST_SEED), 'throttler')
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const { clock } = ensemble
      const storages = [await ensemble.client(1), await ensemble.client(1)].map(
        zk => new VivariumThrottlerStorage(zk, '/limits', { durable }),
      )
      const own = new ThrottlerStorageService()
      // Hits come at multiples of 400 ms, so none is at the very end of a window or a block.
      for (const blockDuration of [0, 1, 2, 5, 20, 100, 500, 1300, 4100]) {
        const [ttl, limit] = [100 + 400 * (1 + random.below(8)), 1 + random.below(5)]
        const args = [`key ${blockDuration}`, ttl, limit, blockDuration, 'default'] as const
        let now = Math.ceil(clock.now())
        for (const step of upTo(15)) {
          now += 400 * (1 + random.below(2))
          await ensemble.advance(now - clock.now())
          const [burst, storage] = [upTo(1 + random.below(3)), storages[random.below(2)]!]
          const restore = replaceMethod(Date, 'now', () => () => now)
          const expected = await Promise.all(burst.map(() => own.increment(...args))).finally(restore)
          const actual = await Promise.all(burst.map(() => storage.increment(...args)))
          const [ours, theirs] = [actual, expected].map(hits => hits.map(hit => hit.isBlocked || hit.totalHits))
          expect(ours, `step ${step} of ${args}`).to.deep.equal(theirs)
        }
      }
      own.onApplicationShutdown()
    })

  it('shows its hits to a RateLimiter at the path of 0.3, which can reset them', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const storage = new VivariumThrottlerStorage(zk, '/limits')
    const hit = () => storage.increment('ada', 60_000, 3, 3_600_000)
    const limiter = new RateLimiter(zk, '/limits/default-3-per-60000ms', { limit: 3, windowMs: 60_000 })
    expect(await limiter.peek('ada')).to.include({ remaining: 3 })
    await hit()
    expect(await limiter.take('ada', { cost: 2 })).to.include({ allowed: true, remaining: 0 })
    expect(await hit()).to.include({ isBlocked: true })
    await ensemble.advance(120_000)
    expect(await limiter.peek('ada')).to.include({ allowed: false })
    await limiter.reset('ada')
    expect(await hit()).to.include({ isBlocked: false, totalHits: 1 })
    expect(await zk.getChildren('/limits')).to.deep.equal(['default-hits'])
  })

  it('blocks no key below its limit for the portion of another instance', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const storageOf = async () => new VivariumThrottlerStorage(await ensemble.client(1), '/limits')
    const [first, second] = [await storageOf(), await storageOf()]
    for (const hit of upTo(101)) {
      const { isBlocked } = await (hit < 30 ? first : second).increment('ada', 3_600_000, 100, 3_600_000)
      expect(isBlocked, `hit ${hit}`).to.equal(hit > 100)
    }
  })

  it('takes every ttl and limit that the throttler takes', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const storage = new VivariumThrottlerStorage(await ensemble.client(1), '/limits')
    const rates = [
      [0, 1],
      [-5, 1],
      [2.5, 1.5],
      [Infinity, 1],
      [1000, Infinity],
      ['1000', '1'],
    ] as [number, number][]
    for (const [key, [ttl, limit]] of rates.entries())
      expect(await storage.increment(`${key}`, ttl, limit, ttl, '..')).to.include({ totalHits: 1, isBlocked: false })
    expect(await storage.increment('key', Number.NaN, 1).catch(({ code }) => code)).to.equal('BAD_ARGUMENTS')
  })

  it('frees each hit after its own ttl', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const storage = new VivariumThrottlerStorage(await ensemble.client(1), '/limits')
    await Promise.all([3_600_000, 1000, 20_000].map(ttl => storage.increment('ada', ttl, 100)))
    const hits = []
    for (const ms of [2000, 30_000]) {
      await ensemble.advance(ms)
      hits.push((await storage.increment('ada', 1000, 100)).totalHits)
    }
    expect(hits).to.deep.equal([3, 2])
  })

  it('moves the hits and blocks of the limiters that 0.3 made, once', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const path = '/limits/default-2-per-60000ms'
    const former = new RateLimiter(zk, path, { limit: 2, windowMs: 60_000 })
    await former.take('ada')
    await new RateLimiter(zk, `${path}-blocked-90000ms`, { limit: 1, windowMs: 90_000 }).take('eve')
    await new RateLimiter(zk, '/limits/other-2-per-60000ms', { limit: 2, windowMs: 60_000 }).take('ada')
    const storages = [zk, await ensemble.client(1)].map(each => new VivariumThrottlerStorage(each, '/limits'))
    const hit = (at: number, key: string) => storages[at]!.increment(key, 60_000, 2, 90_000, 'default')
    const [ada, eve] = await Promise.all([hit(0, 'ada'), hit(1, 'eve')])
    expect([ada.totalHits, ada.isBlocked, eve.isBlocked]).to.deep.equal([2, false, true])
    expect((await former.take('ada')).allowed).to.equal(false)
    expect(await zk.getChildren('/limits')).to.have.members(['default-hits', 'other-2-per-60000ms'])
    await ensemble.advance(100_000)
    expect(await hit(1, 'eve')).to.include({ isBlocked: false, totalHits: 1 })
  })
})
