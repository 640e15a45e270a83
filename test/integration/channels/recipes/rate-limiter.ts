/** RateLimiter: one limit for all processes, in any window (K12). */
import { expect } from 'chai'
import { RateLimiter, type RateLimiterOptions } from '../../../../lib/recipes/index.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { loseAnswers } from './lost-answers.ts'

const PATH = '/limits/api'
const HOUR_MS = 3_600_000

export const rateLimiterSuite = suite('RateLimiter', ({ bench, it, simulated }) => {
  const limiterAt = async (id: number, options: Partial<RateLimiterOptions>) =>
    new RateLimiter(await bench.client(id, { onExpiry: 'renew' }), PATH, {
      limit: 10,
      windowMs: HOUR_MS,
      whenUnavailable: 'throw',
      timeout: 30_000,
      ...options,
    })
  const fleet = (options: Partial<RateLimiterOptions>) => Promise.all([1, 2, 3].map(id => limiterAt(id, options)))
  const allowedOf = async (limiter: RateLimiter, calls: number, key = ''): Promise<number> => {
    let allowed = 0
    for (const _ of upTo(calls)) if ((await limiter.take(key)).allowed) allowed++
    return allowed
  }
  const keys = async (): Promise<number> => {
    const zk = await bench.client(1)
    await zk.sync()
    return (await zk.countDescendants(`${PATH}/tokens`)) - (await zk.getChildren(`${PATH}/tokens`)).length
  }

  it('K12: gives a small limit out exactly, to whichever process asks', async () => {
    const limiters = await fleet({})
    const decisions = []
    for (const id of [0, 0, 0, 0, 0, 0, 1, 2, 1, 2, 0, 1]) decisions.push(await limiters[id]!.take('ada'))
    expect(decisions.map(({ remaining }) => remaining)).to.deep.equal([9, 8, 7, 6, 5, 4, 3, 2, 1, 0, 0, 0])
    expect(decisions.map(({ allowed }) => allowed)).to.deep.equal(upTo(12).map(call => call <= 10))
    expect(decisions.at(-1)?.retryAfterMs).to.be.within(HOUR_MS - 60_000, HOUR_MS + 1)
    expect((await limiters[0]!.take('bob')).remaining).to.equal(9)
  })

  it('K12: allows no more than the limit to concurrent calls', async () => {
    const calls = (await fleet({ limit: 100 })).flatMap(limiter => upTo(70).map(() => limiter.take()))
    expect((await bench.run(Promise.all(calls))).filter(({ allowed }) => allowed)).to.have.length(100)
  })

  it('takes all of a cost or nothing', async () => {
    const limiter = await limiterAt(1, {})
    const allowed = []
    for (const cost of [7, 4, 3, 1]) allowed.push((await limiter.take('', { cost })).allowed)
    expect(allowed).to.deep.equal([true, false, true, false])
  })

  it('keeps any texts apart as keys', async () => {
    const limiter = await limiterAt(1, { limit: 1 })
    const long = 'x'.repeat(2_000_000)
    const texts = ['', '.', '..', 'a/b', '\0', '\ud800', '\ud801', '__proto__', '😀', '::1', `${long}a`, `${long}b`]
    for (const expected of [true, false])
      for (const { allowed } of await Promise.all(texts.map(key => limiter.take(key))))
        expect(allowed).to.equal(expected)
  })

  it('peeks, refunds and resets', async () => {
    const limiter = await limiterAt(1, { limit: 2 })
    await limiter.refund('ada')
    expect(await limiter.peek('ada')).to.include({ allowed: true, remaining: 2, resetMs: 0 })
    expect(await allowedOf(limiter, 3, 'ada')).to.equal(2)
    expect(await limiter.peek('ada')).to.include({ allowed: false, remaining: 0 })
    await limiter.refund('ada')
    expect(await allowedOf(limiter, 3, 'ada')).to.equal(1)
    await limiter.reset('ada')
    await limiter.reset('unknown')
    expect(await allowedOf(limiter, 3, 'ada')).to.equal(2)
  })

  it('K12: wastes a token when an answer is lost, and adds none', async () => {
    const zk = await bench.client(1)
    const left = loseAnswers(zk, 'multi')
    expect(await allowedOf(new RateLimiter(zk, PATH, { limit: 5, windowMs: HOUR_MS, timeout: 30_000 }), 6)).to.equal(4)
    expect(left()).to.equal(0)
  })

  simulated('writes for few of its grants, and for no refusal', async () => {
    const zk = await bench.client(1)
    const limiter = await limiterAt(1, { limit: 2000 })
    expect(await allowedOf(limiter, 2000)).to.equal(2000)
    const [folder] = await zk.getChildren(`${PATH}/tokens`)
    const [name] = await zk.getChildren(`${PATH}/tokens/${folder}`)
    expect((await zk.exists(`${PATH}/tokens/${folder}/${name}`))?.version).to.be.below(70)
    const added = await limiterAt(2, { limit: 2000 })
    const before = await zk.sync()
    for (const _ of upTo(5)) {
      expect([await allowedOf(limiter, 100), await allowedOf(added, 100)]).to.deep.equal([0, 0])
      await bench.advance(500)
    }
    expect(await zk.sync()).to.equal(before)
  })

  simulated('gives the rest of a portion back to the others', async () => {
    const [first, second] = await fleet({ limit: 300 })
    expect(await allowedOf(first!, 30)).to.equal(30)
    const early = await allowedOf(second!, 300)
    expect(early).to.be.within(243, 269)
    await bench.advance(5100)
    expect(await allowedOf(second!, 300)).to.equal(270 - early)
  })

  simulated('K12: frees each token one window after it was taken', async () => {
    const limiter = await limiterAt(1, { windowMs: 10_000 })
    expect(await allowedOf(limiter, 4)).to.equal(4)
    await bench.advance(6000)
    expect(await allowedOf(limiter, 10)).to.equal(6)
    await bench.advance((await limiter.take()).retryAfterMs - 50)
    expect(await allowedOf(limiter, 1)).to.equal(0)
    await bench.advance(200)
    expect(await allowedOf(limiter, 10)).to.equal(4)
  })

  simulated('never refuses a steady use below the limit', async () => {
    const limiters = await fleet({ limit: 100, windowMs: 2000 })
    for (const call of upTo(240)) {
      expect((await limiters[call % 3]!.take()).allowed, `call ${call}`).to.equal(true)
      await bench.advance(27)
    }
  })

  simulated('lets callers wait for tokens, in order and within their limits', async () => {
    const limiter = await limiterAt(1, { limit: 2, windowMs: 1000 })
    const start = bench.clock.now()
    const seconds = upTo(6).map(() => limiter.acquire().then(() => Math.floor((bench.clock.now() - start) / 1000)))
    const shortWaits = [0, 300].map(timeout => resultOf(limiter.acquire('', { timeout })))
    expect(await bench.run(Promise.all(seconds))).to.deep.equal([0, 0, 1, 1, 2, 2])
    expect(await Promise.all(shortWaits)).to.deep.equal(['OPERATION_TIMEOUT', 'OPERATION_TIMEOUT'])
    expect(await resultOf(limiter.take('', { signal: AbortSignal.abort() }))).to.equal('ABORTED')
  })

  it('K6: deletes the znodes of keys that are out of use, also those of a process that has ended', async () => {
    const rate = { limit: 1, windowMs: 10, timeout: 30_000 }
    const zk = await bench.client(2)
    const former = new RateLimiter(zk, PATH, rate)
    await Promise.all(upTo(40).map(user => former.take(`user ${user}`)))
    await zk.close()
    await (await limiterAt(1, rate)).take()
    for (let looks = 0; (await keys()) > 0; looks++) {
      expect(looks).to.be.below(4)
      await bench.advance(5100)
    }
  })

  simulated('K12: keeps the znode of a key whose tokens count', async () => {
    const limiter = await limiterAt(1, { limit: 1, windowMs: 6000 })
    await limiter.take('early')
    await bench.advance(3000)
    await limiter.take('late')
    await bench.advance(4000)
    expect([await keys(), (await limiter.take('late')).allowed]).to.deep.equal([1, false])
  })

  simulated('decides by whenUnavailable without a quorum, and waits only once', async () => {
    const choices = ['refuse', 'allow', 'throw'] as const
    const limiters = await Promise.all(choices.map(whenUnavailable => limiterAt(3, { whenUnavailable, timeout: 500 })))
    const outcomes = () =>
      Promise.all(
        limiters.map(limiter =>
          limiter.take().then(
            ({ allowed, degraded }) => `${allowed} ${degraded}`,
            ({ code }) => code,
          ),
        ),
      )
    bench.cut(3)
    const start = bench.clock.now()
    for (const _ of upTo(3)) expect(await outcomes()).to.deep.equal(['false true', 'true true', 'OPERATION_TIMEOUT'])
    expect(bench.clock.now()).to.be.within(start + 500, start + 600)
    bench.heal()
    await bench.advance(5000)
    expect(await outcomes()).to.deep.equal(['true false', 'true false', 'true false'])
  })
})
