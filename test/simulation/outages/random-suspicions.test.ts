/** Safety does not rest on the failure detector: with one that suspects at random, every checker stays silent. */
import { expect } from 'chai'
import { SHORT_PROBE_TIMEOUT_MS } from '../probe-timeouts.ts'
import { recipeRun } from '../recipes/recipe-run.ts'
import { run } from '../run.ts'
import { quickElections } from '../scenario.ts'
import { suspectAtRandom } from './detector-bugs.ts'

describe('a failure detector that suspects at random', function () {
  this.timeout(120_000)

  it('S15, Z33: breaks no promise of the core in seed 1', () => {
    const scenario = { ...quickElections, durationMs: 4000 }
    const { violation } = run(1, { scenario, mutant: { apply: () => suspectAtRandom(1) } })
    expect(violation).to.equal(undefined)
  })

  it('K2, K3: breaks no promise of locks in seed 1', async () => {
    const scenario = { voters: 3, recipes: ['lock'], probeTimeoutMs: SHORT_PROBE_TIMEOUT_MS, durationMs: 4000 }
    const { violation, grants } = await recipeRun(1, { scenario, mutant: { apply: () => suspectAtRandom(1) } })
    expect(violation).to.equal(undefined)
    expect(grants).to.be.above(0)
  })
})
