import { expect } from 'chai'
import { importMutant } from '../../../store-rules/source-mutant.ts'
import * as real from './stories.ts'

const ENTRY = 'test/simulation/fleet/store/services/stories.ts'

describe('the stories of a fleet of several services', function () {
  this.timeout(120_000)

  for (const [index, { name, mutants }] of real.serviceStories.entries()) {
    for (const mutant of mutants) {
      it(`fail with "${mutant.to}" for "${mutant.from}": ${name}`, async () => {
        const violation = await (await importMutant<typeof real>(ENTRY, [mutant])).violationOf(index)
        expect(violation?.row, violation?.message).to.be.oneOf(['A8', name.split(':')[0]])
      })
    }
  }
})
