/** What the suite of RateLimiter cannot show on every channel: clocks, exact moments, and the limits of its input. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { HeldSessions } from '../../../lib/client/session/held-sessions.ts'
import { TxnClock } from '../../../lib/core/pipeline/leader/txn-clock.ts'
import { op, type ZooKeeperError } from '../../../lib/index.ts'
import { RateLimiter } from '../../../lib/recipes/index.ts'
import { countAt, merged, type Spent } from '../../../lib/recipes/rate-limiter/token-record.ts'
import { TokenStore } from '../../../lib/recipes/rate-limiter/token-store.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'

const RATE = { limit: 10, windowMs: 1000 }

async function allowedOf(limiter: RateLimiter, calls: number): Promise<number> {
  let allowed = 0
  for (const _ of upTo(calls)) if ((await limiter.take()).allowed) allowed++
  return allowed
}

describe('RateLimiter', () => {
  it('begins no wait for each key when its client closes, which would block the event loop', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const limiter = new RateLimiter(zk, '/limit', { limit: 10, windowMs: 60_000 })
    await Promise.all(upTo(100).map(key => limiter.take(`${key}`)))
    await ensemble.advance(1)
    let waits = 0
    const restore = replaceMethod(
      HeldSessions.prototype,
      'next',
      next =>
        function (this: HeldSessions, wait) {
          waits++
          return next.call(this, wait)
        },
    )
    await zk
      .close()
      .then(() => ensemble.advance(1))
      .finally(restore)
    expect(waits).to.be.below(5)
  })

  it('K12: refuses a late write to a znode that was deleted and has the same version again', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const limiter = new RateLimiter(zk, '/limit', RATE)
    const frozen = new TokenStore(zk, '/limit', RATE, { timeout: 2000 })
    await limiter.take()
    const state = await frozen.read(frozen.pathOf(''))
    await ensemble.advance(6000)
    await limiter.take('', { cost: 10 })
    expect((await zk.exists(state.path))?.version).to.equal(state.stat?.version)
    expect(await resultOf(frozen.write('', state, { tokens: 1, forMs: 1000, limit: 10 }))).to.equal('BAD_VERSION')
  })

  it('K12: grants nothing from a portion after a freeze', async () => {
    await using ensemble = await openEnsemble(3, { seed: 1 })
    const [frozen, other] = [1, 2, 3].filter(id => id !== ensemble.leader()) as [number, number]
    const limiterAt = async (id: number) =>
      new RateLimiter(await ensemble.client(id), '/limit', { limit: 200, windowMs: 2000 })
    const [first, second] = [await limiterAt(frozen), await limiterAt(other)]
    await allowedOf(first, 15)
    ensemble.pause(frozen)
    await ensemble.advance(2900)
    expect((await second.take('', { cost: 200 })).allowed).to.equal(true)
    ensemble.resume(frozen)
    expect(await allowedOf(first, 1)).to.equal(0)
  })

  it("K12: keeps its rate while the ensemble's time does not advance", async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const limiter = new RateLimiter(await ensemble.client(1), '/limit', RATE)
    const undo = replaceMethod(TxnClock.prototype, 'next', () => () => 2_000_000_000_000)
    try {
      const allowed: number[] = []
      for (const _ of upTo(8)) {
        allowed.push(await allowedOf(limiter, 12))
        await ensemble.advance(700)
      }
      expect(allowed).to.deep.equal([10, 0, 10, 0, 10, 0, 10, 0])
    } finally {
      undo()
    }
  })

  it('has no room for a new key in a full folder, and says so', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const limiterOf = (whenUnavailable: 'throw' | 'allow') =>
      new RateLimiter(zk, '/limit', { limit: 10, windowMs: 60_000, whenUnavailable })
    const limiter = limiterOf('throw')
    await limiter.take()
    const folder = `/limit/tokens/${(await zk.getChildren('/limit/tokens'))[0]}`
    for (const round of upTo(10))
      await zk.multi(upTo(1000).map(key => op.create<Uint8Array>(`${folder}/${round}-${key}`)))
    expect((await limiter.take()).allowed).to.equal(true)
    await limiter.reset()
    const { code, message } = (await limiter.take().catch(error => error)) as ZooKeeperError
    expect([code, message.includes('has 10000 keys')]).to.deep.equal(['QUOTA_EXCEEDED', true])
    expect(await limiterOf('allow').take()).to.include({ allowed: true, degraded: true })
  })

  it('rejects when its client is closed, also where it would allow without a quorum', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const limiter = new RateLimiter(zk, '/limit', { ...RATE, limit: 1, whenUnavailable: 'allow' })
    await limiter.take()
    const waiting = resultOf(limiter.acquire())
    await zk.close()
    expect([await waiting, await resultOf(limiter.take('other'))]).to.deep.equal(['CLOSED', 'CLOSED'])
  })

  it('refuses invalid options and arguments', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const zk = await ensemble.client(1)
    const changes = [{ limit: 0 }, { limit: 1.5 }, { windowMs: undefined }, { whenUnavailable: 'open' }, { window: 1 }]
    for (const options of [undefined, ...changes.map(change => ({ ...RATE, ...change }))])
      expect(() => new RateLimiter(zk, '/limit', options as never)).to.throw(/^BAD_ARGUMENTS/)
    const limiter = new RateLimiter(zk, '/limit', RATE)
    const calls = [
      limiter.take(7 as never),
      limiter.take('', { cost: 11 }),
      limiter.acquire('', { cost: 0 }),
      limiter.refund('', { timeout: -1 }),
      limiter.peek('', { cost: 1 } as never),
    ]
    expect(await Promise.all(calls.map(resultOf))).to.deep.equal(calls.map(() => 'BAD_ARGUMENTS'))
    expect(await zk.exists('/limit')).to.equal(undefined)
  })
})

describe('the record of a key', () => {
  it('K12: stays short by merging, and frees no token earlier for that', async () => {
    const writes = fc.array(
      fc.record({ afterMs: fc.nat(12), tokens: fc.integer({ min: 1, max: 40 }), portion: fc.boolean() }),
      {
        minLength: 200,
        maxLength: 300,
      },
    )
    const rate = { limit: 1000, windowMs: 1000 }
    await fc.assert(
      fc.property(writes, all => {
        const exact: Spent[] = []
        let [spent, at] = [[] as Spent[], 0]
        for (const [zxid, { afterMs, tokens, portion }] of all.entries()) {
          at += afterMs
          if (countAt(spent, at) + tokens > rate.limit) continue
          exact.push({ zxid: BigInt(zxid), at, until: at + (portion ? 1100 : 1000), tokens })
          spent = merged([...spent.filter(({ until }) => until > at), exact.at(-1)!], rate, 100)
          expect(spent.length).to.be.at.most(44)
          for (const later of [0, 500, 1050])
            expect(countAt(spent, at + later)).to.be.at.least(countAt(exact, at + later))
          expect(countAt(spent, at + 1100)).to.equal(0)
        }
      }),
      { seed: 1, numRuns: 10 },
    )
  })
})
