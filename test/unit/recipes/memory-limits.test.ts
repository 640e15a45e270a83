/** `durable: false` on virtual time: its calls, and what a crash, a pause and a lost quorum do to it. */
import { expect } from 'chai'
import { type Client, READ_ACL_UNSAFE } from '../../../lib/index.ts'
import { RateLimiter, type RateLimiterOptions } from '../../../lib/recipes/index.ts'
import { KeyCounts, type MovedKey } from '../../../lib/recipes/rate-limiter/memory/key-counts.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'

const KEYS = upTo(60).map(String)
const LIMIT = 100

describe('K17: RateLimiter with durable: false', function () {
  this.timeout(30_000)
  let ensemble: Ensemble
  let clients: Client[]
  let limiters: RateLimiter[]

  const limiterOf = (zk: Client, options?: Partial<RateLimiterOptions>, path = '/limits/api') =>
    new RateLimiter(zk, path, { limit: LIMIT, windowMs: 600_000, durable: false, ...options })
  const open = async (size: number, options?: Partial<RateLimiterOptions>) => {
    ensemble = await openEnsemble(size, { seed: 1 })
    clients = await Promise.all(upTo(size).map(id => ensemble.client(id, { onExpiry: 'renew' })))
    limiters = clients.map(zk => limiterOf(zk, options))
    await ensemble.advance(2000)
  }
  /** Takes a token of each key within a second, and resolves with their counts. */
  const hit = async (limiter: RateLimiter | undefined, keys = KEYS): Promise<number[]> => {
    const began = ensemble.clock.now()
    const decisions = await Promise.all(keys.map(key => limiter!.take(key)))
    expect(ensemble.clock.now() - began).to.be.below(1000)
    expect(decisions.filter(({ allowed, degraded }) => degraded || !allowed)).to.deep.equal([])
    return decisions.map(({ remaining }) => LIMIT - remaining)
  }
  const all = (count: number, keys = KEYS) => keys.map(() => count)
  afterEach(() => ensemble.close())

  it('counts each hit of three instances once, without a write', async () => {
    await open(3)
    const before = await clients[0]!.sync()
    const counts = await Promise.all([...limiters, ...limiters].map(limiter => hit(limiter)))
    for (const at of KEYS.keys()) expect(counts.map(each => each[at])).to.have.members(upTo(6))
    expect(await clients[0]!.sync()).to.equal(before)
  })

  it('refuses past the limit, and has peek, refund, reset and acquire', async () => {
    await open(3, { limit: 3, windowMs: 10_000 })
    const [a, b, c] = limiters as [RateLimiter, RateLimiter, RateLimiter]
    expect(await a.take('ada', { cost: 2 })).to.deep.equal({
      allowed: true,
      remaining: 1,
      retryAfterMs: 0,
      resetMs: 10_000,
      degraded: false,
    })
    await ensemble.advance(4000)
    const refusal = await b.take('ada', { cost: 2 })
    expect(refusal).to.include({ allowed: false, remaining: 1 })
    expect(refusal.retryAfterMs).to.be.within(5950, 6000)
    await c.refund('ada')
    expect(await a.peek('ada')).to.include({ allowed: true, remaining: 2 })
    await b.reset('ada')
    expect(await c.take('ada', { cost: 3 })).to.include({ allowed: true, remaining: 0 })
    const began = ensemble.clock.now()
    await a.acquire('ada')
    expect(ensemble.clock.now() - began).to.be.within(9950, 10_050)
  })

  it('keeps the largest limit and window, as a durable limiter does', async () => {
    await open(1)
    const rate = { limit: 1e12, windowMs: 366 * 86_400_000 }
    for (const durable of [true, false]) {
      const limiter = limiterOf(clients[0]!, { ...rate, durable }, '/limits/year')
      expect(await limiter.take('ada', { cost: 1e12 })).to.include({ allowed: true, remaining: 0 })
      await ensemble.advance(10_000)
      expect((await limiter.take('ada')).retryAfterMs).to.be.closeTo(rate.windowMs - 10_000, 1000)
    }
  })

  it('tells apart keys that are long, or are not well-formed', async () => {
    await open(3)
    const keys = ['', '\ud800', '\ud801'].flatMap(end => [end, `${'k'.repeat(2_000_000)}${end}`])
    for (const [at, limiter] of limiters.entries()) expect(await hit(limiter, keys)).to.deep.equal(all(at + 1, keys))
  })

  it('moves many keys to an instance that joins, and from one that stops', async () => {
    await open(1)
    const keys = upTo(8000).map(String)
    await hit(limiters[0], keys)
    const joined = limiterOf(await ensemble.client(1))
    expect(await hit(joined, keys)).to.deep.equal(all(2, keys))
    await clients[0]!.close()
    await ensemble.advance(100)
    expect(await hit(joined, keys)).to.deep.equal(all(3, keys))
    expect(await resultOf(limiters[0]!.take('1'))).to.equal('CLOSED')
  })

  for (const closed of ['client', 'peer'] as const)
    it(`has moved its keys when close() of its ${closed} resolves`, async () => {
      await open(3)
      const id = ensemble.leader() === 1 ? 2 : 1
      const peer = ensemble.peers.get(id)!
      const zk = await peer.client()
      await clients[id - 1]!.close()
      const keys = upTo(300).map(String)
      await hit(limiterOf(zk), keys)
      // Each message has one key, so the handover outlasts the end of the session.
      const restore = replaceMethod(KeyCounts.prototype, 'moveOut', moveOut => {
        return function (this: KeyCounts, slot: number, moved: MovedKey[], _: number, now: number, only?: string) {
          return moveOut.call(this, slot, moved, 1, now, only) && Number.POSITIVE_INFINITY
        }
      })
      await (closed === 'client' ? zk : peer).close().finally(restore)
      ensemble.kill(id)
      expect(await hit(limiters[2], keys)).to.deep.equal(all(2, keys))
    })

  it('lets close() wait only a second for a silent instance', async () => {
    await open(3)
    await clients[2]!.close()
    await hit(limiters[0])
    const silent = ensemble.leader() === 2 ? 1 : 2
    ensemble.pause(silent)
    const began = ensemble.clock.now()
    await clients[2 - silent]!.close()
    expect(ensemble.clock.now() - began).to.be.within(900, 1100)
  })

  it('decides at once and exactly during a long handover', async () => {
    await open(3)
    const keys = upTo(3000).map(String)
    await hit(limiters[0], keys)
    let isMoving = false
    // Each message has one key, unless a question waits for it.
    const restore = replaceMethod(KeyCounts.prototype, 'moveOut', moveOut => {
      return function (this: KeyCounts, slot: number, moved: MovedKey[], _: number, now: number, only?: string) {
        isMoving = true
        const bytes = moveOut.call(this, slot, moved, 1, now, only)
        return only === undefined ? Number.POSITIVE_INFINITY : bytes
      }
    })
    try {
      const joined = limiterOf(await ensemble.client(1))
      await ensemble.until(() => isMoving)
      const began = ensemble.clock.now()
      expect(await hit(joined)).to.deep.equal(all(2))
      expect(ensemble.clock.now() - began).to.be.below(60)
    } finally {
      restore()
    }
  })

  it('hands over to an instance that was silent when the stop began', async () => {
    await open(3)
    await clients[2]!.close()
    await hit(limiters[0])
    ensemble.pause(2)
    await hit(
      limiters[0],
      upTo(20).map(key => `other ${key}`),
    )
    const closed = clients[0]!.close()
    await ensemble.advance(500)
    ensemble.resume(2)
    await closed
    await ensemble.advance(2000)
    expect(await hit(limiters[1])).to.deep.equal(all(2))
  })

  it('forgets only the counts of an instance that has crashed', async () => {
    await open(3)
    await hit(limiters[0])
    ensemble.kill(3)
    const counts = await hit(limiters[0])
    expect([...new Set(counts)]).to.have.members([1, 2])
    expect(counts.filter(count => count === 1).length).to.be.within(10, 30)
    await ensemble.advance(60_000)
    expect(await hit(limiters[1])).to.deep.equal(counts.map(count => count + 1))
  })

  it('counts at the next instance while the owner is frozen, and loses no hit', async () => {
    await open(3)
    await hit(limiters[0])
    ensemble.pause(3)
    const counts = await hit(limiters[0])
    expect([...new Set(counts)]).to.have.members([1, 2])
    expect(await hit(limiters[1])).to.deep.equal(counts.map(count => count + 1))
    ensemble.resume(3)
    await ensemble.advance(6000)
    // The owner also counts the two hits that had waited for it.
    expect(await hit(limiters[2])).to.deep.equal(counts.map(count => (count === 2 ? 4 : 6)))
  })

  it('does not take its own stall for a silence of the others', async () => {
    await open(3)
    const counts = Promise.all(KEYS.map(key => limiters[0]!.take(key)))
    await ensemble.advance(0)
    ensemble.pause(1)
    await ensemble.advance(1500)
    ensemble.resume(1)
    await counts
    await ensemble.advance(6000)
    expect(await hit(limiters[1])).to.deep.equal(all(2))
  })

  it('goes on without a quorum, long after the sessions would have expired', async () => {
    await open(5)
    for (const id of [3, 4, 5]) ensemble.kill(id)
    for (const count of upTo(4)) {
      expect(await hit(limiters[count % 2])).to.deep.equal(all(count))
      await ensemble.advance(40_000)
    }
  })

  it('counts on each side of a partition, and adds the counts up afterwards', async () => {
    await open(5)
    ensemble.partition([[1], [2, 3, 4, 5]])
    expect(await hit(limiters[0], ['ada'])).to.deep.equal([1])
    for (const limiter of limiters.slice(0, 2)) expect(await hit(limiter)).to.deep.equal(all(1))
    await ensemble.advance(60_000)
    ensemble.heal()
    await ensemble.advance(30_000)
    for (const count of await hit(limiters[2])) expect(count).to.be.within(3, 4)
  })

  it('counts alone if it has no quorum to join with', async () => {
    await open(3)
    ensemble.partition([[1], [2, 3]])
    const [late, other] = clients.map(zk => limiterOf(zk, {}, '/limits/late'))
    expect(await late!.take('ada')).to.include({ remaining: LIMIT - 1, degraded: false })
    ensemble.heal()
    await ensemble.advance(30_000)
    expect(await hit(other, ['ada'])).to.deep.equal([2])
  })

  it('follows whenUnavailable after its timeout, and repeats no refund', async () => {
    await open(3, { timeout: 100 })
    ensemble.pause(2)
    ensemble.pause(3)
    const [decisions, refunds] = await Promise.all([
      Promise.all(KEYS.map(key => limiters[0]!.take(key))),
      Promise.all(KEYS.map(key => resultOf(limiters[0]!.refund(key, { timeout: 5000 })))),
    ])
    expect([...new Set(decisions.map(({ allowed, degraded }) => `${allowed} ${degraded}`))]).to.have.members([
      'true false',
      'false true',
    ])
    expect(refunds).to.deep.equal(decisions.map(({ degraded }) => (degraded ? 'CONNECTION_LOSS' : 'undefined')))
  })

  it('follows whenUnavailable if the owner has no room', async () => {
    await open(1, { whenUnavailable: 'throw' })
    const restore = replaceMethod(KeyCounts.prototype, 'decide', () => () => 'full')
    expect(await resultOf(limiters[0]!.take('ada')).finally(restore)).to.equal('QUOTA_EXCEEDED')
  })

  it('forgets expired keys', async () => {
    await open(1, { windowMs: 1000 })
    let counts: KeyCounts | undefined
    const restore = replaceMethod(KeyCounts.prototype, 'decide', decide => {
      return function (this: KeyCounts, ...question: Parameters<KeyCounts['decide']>) {
        counts = this
        return decide.apply(this, question)
      }
    })
    await hit(limiters[0]).finally(restore)
    expect(counts?.size).to.equal(KEYS.length)
    await ensemble.advance(6000)
    expect(counts?.size).to.equal(0)
  })

  it('opens one bus for the limiters of a client and path, and reports why it cannot', async () => {
    await open(1)
    const [zk] = clients as [Client]
    for (const count of upTo(3)) expect(await hit(limiterOf(zk), ['ada'])).to.deep.equal([count])
    expect(await zk.getChildren('/limits/api/bus/instances')).to.have.length(1)
    await zk.create('/closed', undefined, { acl: READ_ACL_UNSAFE })
    const other = await ensemble.client(1, { identities: [] })
    expect(await resultOf(limiterOf(other, {}, '/closed/api').take('ada'))).to.equal('NO_AUTH')
    expect(() => limiterOf(zk, { durable: 'no' as never })).to.throw(/^BAD_ARGUMENTS.*durable/)
  })
})
