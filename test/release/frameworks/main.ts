/**
 * npm run suite -- frameworks [--grep Fastify]
 *
 * The examples and integrations as a user has them: the packed package, installed beside the real frameworks.
 * Needs npm's registry.
 */
import { describeFleet } from './fleet.ts'
import { describeHostVersions } from './host-versions.ts'
import { describeJestJsdom } from './jest-jsdom.ts'
import { describeNestVersions } from './nest-versions.ts'
import { describeNestWorker } from './nest-worker.ts'
import { describeNextDev } from './next-dev.ts'
import { describePm2 } from './pm2.ts'
import { describeRateLimitVersions } from './rate-limit-versions.ts'
import { trials } from './trials.ts'
import { describeUndiciVersions } from './undici-versions.ts'

describe('the packed package', function () {
  this.timeout(600_000)
  for (const [name, trial] of Object.entries(trials)) describeFleet(name, trial)
  describeHostVersions()
  describeJestJsdom()
  describeNestVersions()
  describeNestWorker()
  describeNextDev()
  describeRateLimitVersions()
  describePm2()
  describeUndiciVersions()
})
