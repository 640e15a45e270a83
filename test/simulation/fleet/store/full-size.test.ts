import { expect } from 'chai'
import { storeMutants } from './store-mutants.ts'
import { storeRun } from './store-run.ts'
import { toThirty } from './stories/starts-and-stops.ts'
import { isLong, stories } from './stories/stories.ts'

/** Any change of the code changes what a seed does, so a mutant may need more than one. */
const SEEDS = [1, 2, 3, 4, 5]

describe('simulated fleets with a store, at full size', function () {
  this.timeout(600_000)

  for (const story of [toThirty, ...stories.filter(isLong)])
    it(story.name, async () => expect((await storeRun(story, 1)).violation).to.equal(undefined))

  for (const mutant of storeMutants) {
    it(`break a promise if ${mutant.name}`, async () => {
      const chosen = stories.filter(({ name }) => mutant.fails.test(name))
      expect(chosen).to.not.deep.equal([])
      for (const story of chosen) {
        let row: string | undefined
        const setting = { ...story.setting, ...(mutant.needsUnstoredWrites && { durable: false }) }
        for (const seed of SEEDS) row ??= (await storeRun({ ...story, setting }, seed, mutant)).violation?.row
        expect(row, story.name).to.match(/^(A\d+|S16|C23)$/)
      }
    })
  }
})
