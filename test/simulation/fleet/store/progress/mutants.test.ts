import { expect } from 'chai'
import { importMutant } from '../../../store-rules/source-mutant.ts'
import * as real from './stories.ts'

const ENTRY = 'test/simulation/fleet/store/progress/stories.ts'

describe('the stories of one fault that lasts', function () {
  this.timeout(120_000)

  for (const [index, { name, mutants, isLong }] of real.progressStories.entries()) {
    if (isLong) it(name, async () => expect((await real.violationOf(index))?.message).to.equal(undefined))
    for (const mutant of mutants) {
      it(`fail with "${mutant.to}" for "${mutant.from}": ${name}`, async () => {
        const violation = await (await importMutant<typeof real>(ENTRY, [mutant])).violationOf(index)
        expect(violation?.row, violation?.message).to.be.oneOf(['A8', name.split(':')[0]])
      })
    }
  }
})
