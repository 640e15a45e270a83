/** The simulation of the first start. `JOIN_SEEDS=1000` runs more seeds. */
import { expect } from 'chai'
import { simulateFirstStart } from './first-start.ts'
import { bootstrapMutants } from './mutants.ts'

const { JOIN_SEEDS = '16' } = process.env
/** After a change of the host, another seed may kill a mutant. This many are tried. */
const SEARCHED = 300

describe('the first start without a list, simulated', function () {
  this.timeout(300_000)

  for (let seed = 1; seed <= Number(JOIN_SEEDS); seed++)
    it(`forms one ensemble of all machines: seed ${seed}`, () => simulateFirstStart(seed))

  it('runs a seed the same way twice', async () => {
    expect(await simulateFirstStart(2)).to.equal(await simulateFirstStart(2))
  })

  for (const { name, rows, seed: first, apply } of bootstrapMutants) {
    it(`kills the mutant: ${name} @mutant`, async () => {
      const remove = apply()
      try {
        for (let seed = first; seed < first + SEARCHED; seed++) {
          const outcome = await simulateFirstStart(seed, 'islands').catch((error: Error) => error.message)
          if (rows.some(row => outcome.startsWith(`${row}:`))) return
        }
        expect.fail(`${SEARCHED} seeds from ${first} on do not break ${rows}`)
      } finally {
        remove()
      }
    })
  }
})
