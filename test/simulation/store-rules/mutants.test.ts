import { expect } from 'chai'
import { RULE } from './rule-test.ts'
import { importMutant } from './source-mutant.ts'
import * as real from './store-rules.ts'

const ENTRY = 'test/simulation/store-rules/store-rules.ts'
/** The assertion would stop some mutants before their test sees them. */
const WITHOUT_ASSERTION = { file: 'lib/fleet/store/fleet-store.ts', from: 'lost === undefined', to: 'true' }
const { TEST_SEED = '1' } = process.env

describe('the tests of the rules of the store', function () {
  this.timeout(120_000)

  for (const [rule, tests] of Object.entries(real.ruleTests)) {
    for (const [index, { when, mutant }] of tests.entries()) {
      it(`catch the mutant: ${when === undefined ? rule : `${rule} (${when})`}`, async () => {
        const mutated = await importMutant<typeof real>(ENTRY, [...mutant, WITHOUT_ASSERTION])
        const violation = await mutated.violationOf(rule, index, Number(TEST_SEED))
        expect(violation?.row, violation?.message).to.equal(RULE)
      })
    }
  }
})
