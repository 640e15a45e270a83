/** The checkers of hosts and clients must catch each mutant. */
import { expect } from 'chai'
import { testKills } from '../../mutants/run/kill-tests.ts'
import { hostRun } from '../host-run.ts'
import { hostMutants } from './host-mutants.ts'

const OTHER_SEEDS_MAX = 20

describe('simulation of hosts and clients with a mutant', function () {
  this.timeout(120_000)

  testKills(hostMutants, hostRun, OTHER_SEEDS_MAX)

  it('leaves nothing of a mutant behind', async () => {
    expect((await hostRun(1)).violation).to.equal(undefined)
  })
})
