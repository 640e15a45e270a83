/** Limiters and stores of the real code of release 0.3 share their keys with those of this release. */
import { join } from 'node:path'
import { expect } from 'chai'
import { RateLimiter } from '../../../lib/recipes/index.js'
import { openEnsemble } from '../../../lib/testing/index.js'
import { upTo } from '../../support/peers/observations.js'
import { testFolder } from '../../support/temporary-folders.js'
import { buildRelease, hasCommit, RELEASE_0_3 } from './releases.js'

describe('K12: a rate limiter of release 0.3', function () {
  this.timeout(120_000)
  const folder = testFolder()
  let OldLimiter: typeof RateLimiter
  before(async function () {
    if (!hasCommit(RELEASE_0_3)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${RELEASE_0_3}`)
      this.skip()
    }
    const old: object = await buildRelease(RELEASE_0_3, join(folder, 'release'))
    OldLimiter = Reflect.get(old, 'RateLimiter')
  })

  for (const limit of [8, 150])
    it(`shares a limit of ${limit} with limiters of this release`, async () => {
      await using ensemble = await openEnsemble(3, { seed: 1 })
      const { clock } = ensemble
      const rate = { limit, windowMs: 1000, whenUnavailable: 'throw' } as const
      const limiters = await Promise.all(
        [OldLimiter, RateLimiter, OldLimiter, RateLimiter].map(
          async (Limiter, at) => new Limiter(await ensemble.client(1 + (at % 3)), '/limits/api', rate),
        ),
      )
      const grants: { readonly by: number; readonly calledAt: number; readonly at: number }[] = []
      const calls: Promise<unknown>[] = []
      for (const call of upTo(1000)) {
        const [by, calledAt] = [call % limiters.length, clock.now()]
        calls.push(
          limiters[by]!.take().then(({ allowed }) => allowed && grants.push({ by, calledAt, at: clock.now() })),
        )
        await ensemble.advance(call % 250 === 0 ? 300 : 4)
      }
      await ensemble.run(Promise.all(calls))
      // Release 0.3 keeps the limit for the calls that begin and end within a window.
      const within = (from: number) => grants.filter(({ calledAt, at }) => calledAt >= from && at < from + 1000).length
      expect(Math.max(...grants.map(({ calledAt }) => within(calledAt)))).to.be.within(0.9 * limit, limit)
      expect(grants.length).to.be.above(3.5 * limit)
      expect(new Set(grants.map(({ by }) => by)).size).to.equal(limiters.length)
    })
})
