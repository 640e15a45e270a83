/**
 * npm run suite -- frameworks [--grep Fastify]
 *
 * The examples and integrations as a user has them: the packed package, installed beside the real frameworks.
 * Needs npm's registry.
 */
import { describeFleet } from './fleet.js'
import { describeHostVersions } from './host-versions.js'
import { describeJestJsdom } from './jest-jsdom.js'
import { describeNestVersions } from './nest-versions.js'
import { describeNestWorker } from './nest-worker.js'
import { describeNextDev } from './next-dev.js'
import { describePm2 } from './pm2.js'
import { describeRateLimitVersions } from './rate-limit-versions.js'
import { trials } from './trials.js'
import { describeUndiciVersions } from './undici-versions.js'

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
