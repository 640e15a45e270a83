import { expect } from 'chai'
import { RULE } from './rule-test.js'
import { importMutant } from './source-mutant.js'
import * as real from './store-rules.js'

const ENTRY = 'test/simulation/store-rules/store-rules.ts'
/** The assertion would stop some mutants before their test sees them. */
const WITHOUT_ASSERTION = { file: 'lib/fleet/store/fleet-store.ts', from: 'lost === undefined', to: 'true' }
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

      it(`catches the mutant: ${name}`, async () => {
        const mutated = await importMutant<typeof real>(ENTRY, [...mutant, WITHOUT_ASSERTION])
        const violation = await mutated.violationOf(rule, index, Number(TEST_SEED))
        expect(violation?.row, violation?.message).to.equal(RULE)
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
