import { expect } from 'chai'
import { changed, importMutant } from './source-mutant.ts'
import * as real from './store-rules.ts'

const ENTRY = 'test/simulation/store-rules/store-rules.ts'
const { TEST_SEED = '1' } = process.env

describe('the rules of the store, in the real code', function () {
  this.timeout(120_000)

  for (const [rule, tests] of Object.entries(real.ruleTests)) {
    for (const [index, { when, mutant }] of tests.entries()) {
      const name = when === undefined ? rule : `${rule} (${when})`

      it(`holds: ${name}`, async () => {
        const violation = await real.violationOf(rule, index, Number(TEST_SEED))
        expect(violation?.row, violation?.message).to.equal(undefined)
      })

      it(`has a mutant that applies: ${name}`, () => {
        for (const { file } of mutant) expect(changed(file, mutant)).to.not.equal(changed(file, []))
      })
    }
  }

  for (const [what, file, from] of [
    ['text is gone', 'lib/fleet/store/record.ts', 'no such text'],
    ['text occurs twice', 'lib/fleet/store/record.ts', 'export'],
    ['file is not imported', 'lib/cli/main.ts', ''],
  ] as const) {
    it(`refuses a mutant whose ${what}`, async () => {
      expect(await importMutant(ENTRY, [{ file, from, to: '' }]).catch(String)).to.match(/the mutant does not apply/)
    })
  }
})
