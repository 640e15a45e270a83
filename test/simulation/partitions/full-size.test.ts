/** All 8 graphs of three voters and all 1,024 of five, in every setting. */
import { sweeps } from './sweeps.ts'

describe('partial partitions that last, at full size', function () {
  this.timeout(600_000)
  sweeps(true)
})
