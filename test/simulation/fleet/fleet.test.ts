/** A few seeds of whole fleets, and a mutant for each checker. `npm run simulate:fleet` runs more seeds. */
import { expect } from 'chai'
import { fleetMutants } from './fleet-mutants.ts'
import { fleetRun } from './fleet-run.ts'
import { fleetScenarioOf } from './fleet-scenario.ts'

/** Any change of the code changes what a seed does, so the seeds after a mutant's own count too. */
const SEEDS_TRIED = 30

describe('a simulated fleet', function () {
  this.timeout(300_000)

  for (const seed of [6, 19, 53]) {
    it(`keeps its promises: seed ${seed}, ${fleetScenarioOf(seed).kind}`, async () => {
      const { violation, counts } = await fleetRun(seed)
      expect(violation).to.equal(undefined)
      expect(counts).to.have.property('changes').above(1)
    })
  }

  it('runs the same again from the same seed @long', async () => {
    expect(await fleetRun(2)).to.deep.equal(await fleetRun(2))
  })

  for (const { name, row, seed: first, apply } of fleetMutants) {
    it(`breaks ${row} if ${name} @mutant`, async () => {
      for (let seed = first; seed < first + SEEDS_TRIED; seed++)
        if ((await fleetRun(seed, { apply })).violation?.row === row) return
      expect.fail(`none of ${SEEDS_TRIED} seeds shows it`)
    })
  }
})
