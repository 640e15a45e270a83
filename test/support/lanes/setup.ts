/** What mocha loads in each lane before the tests. */
import fc from 'fast-check'
import { currentCode, firstSeedOf } from '../../simulation/campaign/budget.js'
import { lanes } from './lanes.js'

// As in the simulation, equal code gives equal seeds. So a failure of the build can be repeated.
fc.configureGlobal({ seed: firstSeedOf(currentCode()) })

export const mochaHooks = {
  /** A timeout is written for a test that has the machine to itself. */
  beforeEach(this: Mocha.Context): void {
    this.currentTest?.timeout(this.currentTest.timeout() * lanes.length)
  },
}
