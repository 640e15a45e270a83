/** Replays the saved runs of regressions/. Each of them once found a bug. */
import { expect } from 'chai'
import { runJob } from './campaign/job.js'
import { jobOf, readRegression, regressionFiles, UNEXPLAINED } from './campaign/regression.js'

describe('saved seeds', function () {
  this.timeout(60_000)

  for (const file of regressionFiles()) {
    const { row, found, seed } = readRegression(file)
    it(`${row}: regression, ${found} (seed ${seed})`, async () => {
      expect((await runJob(jobOf(file))).violation).to.equal(undefined)
      expect(found, file).not.to.equal(UNEXPLAINED)
    })
  }
})
