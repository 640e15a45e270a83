/** A mutant for each rule of rollouts. `npm run simulate:fleet -- --rollouts` runs random seeds. */
import { expect } from 'chai'
import { rolloutMutants } from './rollout-mutants.ts'
import { rolloutRun } from './rollout-run.ts'

/** Any change of the code changes what a seed does, so the seeds after a mutant's own count too. */
const SEEDS_TRIED = 60

describe('simulated rollouts', function () {
  this.timeout(600_000)

  it('run the same again from the same seed', async () => {
    const run = () => rolloutRun(7, { aim: { size: 3, discoveryLagMs: 1000 } })
    const first = await run()
    expect(first.violation).to.equal(undefined)
    expect(await run()).to.deep.equal(first)
  })

  it('O6: take no temporary pod for the successor of a permanent voter that starts late', async () => {
    expect((await rolloutRun(251422864, {})).violation).to.equal(undefined)
  })

  it('O6: name the recovery if two empty pods run, and all three voters are missing', async () => {
    expect((await rolloutRun(198612376, {})).violation).to.equal(undefined)
  })

  it('P11: stop none of the three pods that are left of five voters', async () => {
    expect((await rolloutRun(251422842, {})).violation).to.equal(undefined)
  })

  for (const { name, row, seed: first, aim, apply } of rolloutMutants) {
    it(`keep ${row}, and break it if ${name}`, async () => {
      for (let seed = first; seed < first + SEEDS_TRIED; seed++) {
        if ((await rolloutRun(seed, { aim, apply })).violation?.row !== row) continue
        expect((await rolloutRun(seed, { aim })).violation, `seed ${seed} without the mutant`).to.equal(undefined)
        return
      }
      expect.fail(`none of ${SEEDS_TRIED} seeds shows it`)
    })
  }
})
