/** A rate limiter refuses no call below its limit while the ensemble works, and grants no token late. */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { RateLimiter, type RateLimiterOptions } from '../../../lib/recipes/index.ts'
import { TokenStore } from '../../../lib/recipes/rate-limiter/token-store.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { upTo } from '../../support/peers/observations.ts'

const HOUR_MS = 3_600_000

async function fleetOf(ensemble: Ensemble, size: number, options: RateLimiterOptions): Promise<RateLimiter[]> {
  const clients = await Promise.all(upTo(size).map(at => ensemble.client(1 + (at % ensemble.peers.size))))
  return clients.map(zk => new RateLimiter(zk, '/limits/api', options))
}

/** The limiters take in turn, at an even pace. Resolves with the number of refusals and the longest wait. */
async function paced(ensemble: Ensemble, limiters: readonly RateLimiter[], calls: number, everyMs: number) {
  const { clock } = ensemble
  const result = { refused: 0, longestMs: 0 }
  const take = async (call: number): Promise<void> => {
    await new Promise<void>(resolve => clock.schedule(call * everyMs, resolve))
    const began = clock.now()
    if (!(await limiters[call % limiters.length]!.take()).allowed) result.refused++
    result.longestMs = Math.max(result.longestMs, clock.now() - began)
  }
  const taking = Promise.all(upTo(calls).map(take))
  await ensemble.advance((calls - 1) * everyMs)
  await ensemble.run(taking)
  return result
}

const refusedOf = async (limiter: RateLimiter, keys: number): Promise<number> =>
  (await Promise.all(upTo(keys).map(key => limiter.take(`${key}`)))).filter(({ allowed }) => !allowed).length

const followersOf = (ensemble: Ensemble) => [1, 2, 3].filter(id => id !== ensemble.leader()) as [number, number]

describe('RateLimiter below its limit', function () {
  this.timeout(60_000)

  for (const [timeout, stallMs] of [
    [2000, 2200],
    [100, 250],
  ] as const)
    it(`does not count a stall of ${stallMs} ms towards a timeout of ${timeout} ms`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const [limiter] = await fleetOf(ensemble, 1, { limit: 1, windowMs: 1000, timeout })
      await limiter!.take('earlier')
      for (const afterMs of [0, 1, 2, 3]) {
        const inFlight = limiter!.take(`in flight ${afterMs}`)
        await ensemble.advance(afterMs)
        ensemble.pause(1)
        await ensemble.advance(stallMs)
        ensemble.resume(1)
        expect([await refusedOf(limiter!, 20), (await inFlight).allowed]).to.deep.equal([0, true])
        await ensemble.advance(1200)
      }
    })

  for (const [processes, diskMs] of [
    [3, 40],
    [24, 40],
  ] as const)
    it(`serves each of ${processes} processes that share a busy key, with a disk of ${diskMs} ms`, async () => {
      await using ensemble = await openEnsemble(3, { seed: 1, diskMs })
      const limiters = await fleetOf(ensemble, processes, { limit: 100_000, windowMs: 1000 })
      const { refused, longestMs } = await paced(ensemble, limiters, 1500, 4)
      expect(refused).to.equal(0)
      expect(longestMs).to.be.below(1000 + processes * diskMs * 4)
    })

  it('passes over the ticket of a process that has stalled', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const rate = { limit: 10, windowMs: HOUR_MS }
    const [limiter] = await fleetOf(ensemble, 1, rate)
    const stalled = new TokenStore(await ensemble.client(1), '/limits/api', rate, { timeout: 2000 })
    await limiter!.take()
    const ticket = await stalled.createTicket(stalled.pathOf(''))
    expect((await paced(ensemble, [limiter!], 1, 0)).longestMs).to.be.within(400, 600)
    expect([await stalled.zk.exists(ticket), (await limiter!.take()).remaining]).to.deep.equal([undefined, 7])
  })

  for (const [processes, limit, windowMs, pace] of [
    [1, 1000, 60_000, 980],
    [3, 500, 60_000, 490],
    [1, 100, 900_000, 99],
    [2, 100, 1000, 97],
    [1, 10, 1000, 9.8],
  ] as const)
    it(`refuses no steady client at ${pace} of ${limit} in ${windowMs} ms, in ${processes} processes`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const limiters = await fleetOf(ensemble, processes, { limit, windowMs })
      expect((await paced(ensemble, limiters, Math.floor(2.3 * pace), windowMs / pace)).refused).to.equal(0)
    })

  it('counts no token longer for a stall that delayed many writes', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, diskMs: 3 })
    const [limiter] = await fleetOf(ensemble, 1, { limit: 1, windowMs: 1000 })
    await refusedOf(limiter!, 50)
    await ensemble.advance(1500)
    const inFlight = refusedOf(limiter!, 50)
    await ensemble.advance(1)
    ensemble.pause(1)
    await ensemble.advance(3000)
    ensemble.resume(1)
    expect(await inFlight).to.equal(0)
    await ensemble.advance(1200)
    expect(await refusedOf(limiter!, 50)).to.equal(0)
  })

  it('serves a burst of new keys that takes longer than its timeout', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, diskMs: 20 })
    const [limiter] = await fleetOf(ensemble, 1, { limit: 1, windowMs: HOUR_MS, timeout: 300 })
    await limiter!.take('first', { timeout: 5000 })
    const began = ensemble.clock.now()
    expect(await refusedOf(limiter!, 3000)).to.equal(0)
    expect(ensemble.clock.now() - began).to.be.above(300)
  })

  it('decides although a write takes longer than a window', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, diskMs: 300 })
    const [limiter] = await fleetOf(ensemble, 1, { limit: 1, windowMs: 100, timeout: 5000 })
    expect(await refusedOf(limiter!, 3)).to.equal(0)
  })

  it('allows a call that returns after retryAfterMs, which is at most a window', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const [limiter] = await fleetOf(ensemble, 1, { limit: 1, windowMs: 60_000 })
    expect((await limiter!.take()).resetMs).to.equal(60_000)
    expect(await limiter!.take()).to.include({ allowed: false, retryAfterMs: 60_000 })
    await ensemble.advance(60_000)
    expect((await limiter!.take()).allowed).to.equal(true)
  })

  it('frees the tokens of a former, longer window after its own', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const [hourly] = await fleetOf(ensemble, 1, { limit: 100, windowMs: HOUR_MS })
    await hourly!.take('', { cost: 100 })
    const [limiter] = await fleetOf(ensemble, 1, { limit: 10, windowMs: 1000 })
    expect((await limiter!.take()).allowed).to.equal(false)
    await ensemble.advance(1200)
    expect((await limiter!.take()).remaining).to.equal(9)
  })

  it('reports a token as free one window after its grant', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const [limiter] = await fleetOf(ensemble, 1, { limit: 2, windowMs: 60_000 })
    await limiter!.take()
    await ensemble.advance(60_000)
    expect((await limiter!.take()).remaining).to.equal(1)
  })

  it('serves a burst of new keys within the low limits of its peer and client', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, peer: { outstandingMax: 20 } })
    for (const options of [{}, { pendingCallsMax: 8 }]) {
      const limiter = new RateLimiter(await ensemble.client(1, options), '/limit', { limit: 5, windowMs: HOUR_MS })
      expect(await refusedOf(limiter, 600)).to.equal(0)
    }
  })

  it('keeps a record below a low dataBytesMax', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, peer: { dataBytesMax: 400 } })
    const limiters = await fleetOf(ensemble, 1, { limit: 50, windowMs: 10_000 })
    expect((await paced(ensemble, limiters, 60, 150)).refused).to.equal(10)
  })
})

describe('RateLimiter after a late answer', function () {
  this.timeout(60_000)

  for (const stallMs of [150, 900, 1200])
    it(`K12: grants at most the limit in any window, with a stall of ${stallMs} ms`, async () => {
      await using ensemble = await openEnsemble(3, { seed: 1 })
      const { clock } = ensemble
      const [stalling, other] = followersOf(ensemble)
      const limiterAt = async (id: number) =>
        new RateLimiter(await ensemble.client(id), '/limit', { limit: 10, windowMs: 1000 })
      const [first, second] = [await limiterAt(stalling), await limiterAt(other)]
      for (const afterMs of [1, 3, 5, 7]) {
        const grants: number[] = []
        const take = (limiter: RateLimiter) =>
          limiter.take('key', { cost: 10 }).then(({ allowed }) => allowed && grants.push(clock.now()))
        await first.take('key')
        await ensemble.advance(1200)
        void take(first)
        await ensemble.advance(afterMs)
        ensemble.pause(stalling)
        clock.schedule(stallMs, () => ensemble.resume(stalling))
        for (const _ of upTo(60)) await ensemble.advance(40).then(() => void take(second))
        await ensemble.advance(1500)
        expect(grants.length).to.be.above(1)
        for (const [at, time] of grants.slice(1).entries()) expect(time - grants[at]!).to.be.at.least(1000)
      }
    })
})

describe('the znodes of a limiter that no process runs', function () {
  this.timeout(60_000)
  const rate = { limit: 1, windowMs: 1000 }
  const keysOf = async (zk: Client, path: string): Promise<number> =>
    (await zk.countDescendants(`${path}/tokens`)) - (await zk.getChildren(`${path}/tokens`)).length

  it('K6: go once their tokens have expired, and other znodes stay', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1, peer: { tickMs: 60_000 } })
    const former = await ensemble.client(1)
    for (const path of ['/limits/old', '/limits/old/below']) await refusedOf(new RateLimiter(former, path, rate), 20)
    await refusedOf(new RateLimiter(former, '/limits/daily', { limit: 1, windowMs: 24 * HOUR_MS }), 20)
    for (const path of ['', '/tokens', '/tokens/a', '/tokens/a/b']) await former.create(`/limits/app${path}`)
    await former.close()
    const zk = await ensemble.client(1)
    await new RateLimiter(zk, '/limits/new', rate).take()
    await ensemble.advance(61_000)
    expect([await keysOf(zk, '/limits/old'), await keysOf(zk, '/limits/old/below')]).to.deep.equal([0, 0])
    await ensemble.advance(2.2 * HOUR_MS)
    expect(await zk.getChildren('/limits')).to.deep.equal(['app', 'daily'])
    expect([await keysOf(zk, '/limits/daily'), await keysOf(zk, '/limits/app')]).to.deep.equal([20, 1])
  })
})
