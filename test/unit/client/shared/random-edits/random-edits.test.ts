/** C17: an update under a schema gives the right result, or is refused and changes nothing. */
import { expect } from 'chai'
import { LIBRARIES } from './libraries.ts'
import { trialsOf } from './trials.ts'

const { TEST_SEED = '1' } = process.env
/** The search draws another seed, and has more time than the gate. */
const SCHEMAS = TEST_SEED === '1' ? 15 : 150
const SCHEMAS_PER_TEST = 5

for (const [name, library] of Object.entries(LIBRARIES))
  describe(`C17: random edits with an older schema of ${name}`, () => {
    for (let first = Number(TEST_SEED); first < Number(TEST_SEED) + SCHEMAS; first += SCHEMAS_PER_TEST) {
      const check = async (onlyChecks: boolean): Promise<void> => {
        for (let seed = first; seed < first + SCHEMAS_PER_TEST; seed++)
          for (const { outcome, mayBeRefused, report } of await trialsOf(library, seed, onlyChecks))
            if (outcome !== 'right' && !(outcome === 'refused' && mayBeRefused)) expect.fail(report())
      }

      it(`are right for both schemas, or refused for a reason, from seed ${first}`, () => check(false))
      it(`are all right if the schema only checks and items have an id, from seed ${first}`, () => check(true))
    }
  })
