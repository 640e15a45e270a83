import { expect } from 'chai'
import { json, sharedValue, withSchema } from '../../../../../lib/index.js'
import { openEnsemble } from '../../../../../lib/testing/index.js'
import { trialsOf } from './trials.js'

const { TEST_SEED = '1' } = process.env
/** The search draws another seed, and has more time than the gate. */
const SCHEMAS = TEST_SEED === '1' ? 30 : 600
const SCHEMAS_PER_TEST = 5

async function check(seeds: readonly number[]): Promise<void> {
  for (const seed of seeds)
    for (const { isAllowed, report } of await trialsOf({ json, sharedValue, withSchema, openEnsemble }, seed))
      if (!isAllowed) expect.fail(report())
}

describe('random edits with an older schema', () => {
  for (let first = Number(TEST_SEED); first < Number(TEST_SEED) + SCHEMAS; first += SCHEMAS_PER_TEST)
    it(`are read as the function made them, and keep unseen fields, from seed ${first}`, () =>
      check(Array.from({ length: SCHEMAS_PER_TEST }, (_, at) => first + at)))

  it('find sorted items although a derived field has the same values by chance', () => check([302, 1032]))
  it('drop no unknown field to find a stored form for a new item', () => check([72]))
})
