/**
 * The simulation of leases and recipes. This file runs a few seeds, `npm run simulate` more.
 * Each mutant is found by the row that it breaks.
 */
import { expect } from 'chai'
import { testKills } from '../mutants/run/kill-tests.ts'
import { recipeMutants } from './recipe-mutants.ts'
import { recipeRun } from './recipe-run.ts'

const OTHER_SEEDS_MAX = 40

describe('simulation of leases and recipes', function () {
  this.timeout(120_000)

  // The gate's stage `simulate` runs the seeds 4 and 8.
  it('holds for seeds 1 to 8 @long', async () => {
    const violations = []
    let grants = 0
    let overtaken = 0
    for (let seed = 1; seed <= 8; seed++) {
      const { violation, ...run } = await recipeRun(seed)
      grants += run.grants
      overtaken += run.overtaken
      if (violation !== undefined) violations.push(`seed ${seed}: ${violation.row}: ${violation.message}`)
    }
    expect(violations).to.deep.equal([])
    expect(grants).to.be.greaterThan(100)
    // Without fences, the stores would have taken these writes from former holders.
    expect(overtaken).to.be.greaterThan(10)
  })

  it('R4: runs the same way every time', async () => {
    expect((await recipeRun(3)).traceHash).to.equal((await recipeRun(3)).traceHash)
  })

  it('K15, K16: holds for a bus, which runs the same way every time', async () => {
    const run = (seed: number, recipe: string) => recipeRun(seed, { scenario: { recipes: [recipe] } })
    const runs = [await run(3, 'bus'), await run(3, 'bus'), await run(8, 'bus'), await run(4, 'bus-owners')]
    expect(runs.flatMap(({ violation }) => violation ?? [])).to.deep.equal([])
    expect(runs[0]!.traceHash).to.equal(runs[1]!.traceHash)
  })

  it('K7, K18: holds for the workers of a queue', async () => {
    const { violation, grants } = await recipeRun(1, { scenario: { recipes: ['queue-workers'] } })
    expect(violation, violation?.message).to.equal(undefined)
    expect(grants).to.be.above(20)
  })

  it('K19: holds for the subscribers of lead$', async () => {
    const runs = []
    for (const seed of [1, 2, 3, 4]) runs.push(await recipeRun(seed, { scenario: { recipes: ['lead-stream'] } }))
    expect(runs.flatMap(({ violation }) => violation ?? [])).to.deep.equal([])
    expect(runs.reduce((sum, { grants }) => sum + grants, 0)).to.be.above(10)
  })

  it('K20: holds for a schedule whose expression changes', async () => {
    const runs = []
    for (const seed of [1, 2, 3]) runs.push(await recipeRun(seed, { scenario: { recipes: ['live-schedule'] } }))
    expect(runs.flatMap(({ violation }) => violation ?? [])).to.deep.equal([])
  })

  it('K25: holds for a schedule that is triggered', async () => {
    const runs = []
    for (const seed of [1, 2]) runs.push(await recipeRun(seed, { scenario: { recipes: ['triggered-schedule'] } }))
    expect(runs.flatMap(({ violation }) => violation ?? [])).to.deep.equal([])
  })

  it('K33: holds for triggers that wait for their runs', async () => {
    const { violation } = await recipeRun(1, { scenario: { recipes: ['awaited-run'] } })
    expect(violation, violation?.message).to.equal(undefined)
  })

  it('K6: sweeps the keys of a limiter whose only peer restarts after the faults', async () => {
    const { violation } = await recipeRun(256505320, { scenario: { recipes: ['rate-limiter'] } })
    expect(violation, violation?.message).to.equal(undefined)
  })

  testKills(recipeMutants, recipeRun, OTHER_SEEDS_MAX)
})
