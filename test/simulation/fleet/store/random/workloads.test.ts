/** The checkers of the campaign find its mutants in a deployed fleet too, and still do after both kinds of restore. */
import { expect } from 'chai'
import { hostMutants } from '../../../host/mutants/host-mutants.ts'
import { recipeMutants } from '../../../recipes/recipe-mutants.ts'
import { type Story, storeRun } from '../store-run.ts'
import { calls, recipes } from '../workloads.ts'

const SEEDS_MAX = 6

/** A mutant and its workload. */
const cases = [
  ['a contender overlooks the first in line now and then', recipes(['lock'])],
  ['blocks of ids overlap now and then', recipes(['counter'])],
  ['a bus sends a message after the next one', recipes(['bus'])],
  ['a list of children lacks one now and then', calls],
  ['a recursive watch hears of every third event only', calls],
] as const

describe('the workloads of a deployed fleet', function () {
  this.timeout(300_000)

  for (const [name, workload] of cases) {
    it(`fail after two restores if ${name} @mutant`, async () => {
      const mutant = [...recipeMutants, ...hostMutants].find(each => each.name === name)!
      let undo: (() => void) | undefined
      const play: Story['play'] = async fleet => {
        const [first] = await fleet.begin(1)
        await fleet.application.write(first!.machine)
        first!.kill()
        await fleet.stop(await fleet.begin(1))
        undo = mutant.apply()
        await fleet.begin(3)
        await fleet.spans!.hurry(20_000)
        await fleet.pass(20_000)
      }
      for (let seed = 1; seed <= SEEDS_MAX; seed++) {
        const { violation, counts } = await storeRun({ name: 'A6', setting: { workload }, play }, seed)
        undo?.()
        expect(counts).to.include({ 'lossy restores': 1, 'lossless restores': 1 })
        // The fleet's own lock may fail first, which says nothing of the workload's checker.
        if (violation?.row === 'A8') continue
        if (violation !== undefined) return void expect(violation.row, violation.message).to.be.oneOf([...mutant.rows])
      }
      expect.fail(`the mutant survives seeds 1 to ${SEEDS_MAX}`)
    })
  }
})
