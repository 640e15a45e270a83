import { expect } from 'chai'
import { json, sharedValue, text, withSchema } from '../../../../../lib/index.js'
import { openEnsemble } from '../../../../../lib/testing/index.js'
import { RECORDED, recordedOutcomes } from './recorded.js'
import { type Kind, type Trial, trialsOf } from './trials.js'

const { TEST_SEED = '1' } = process.env
/** The search draws another seed, and has more time than the gate. */
const SCHEMAS = TEST_SEED === '1' ? RECORDED.length : 600
const SCHEMAS_PER_TEST = 5
const library = { json, sharedValue, text, withSchema, openEnsemble }

/** @param rules each must hold for each trial */
async function check(seeds: readonly number[], kind: Kind, rules: (trial: Trial) => Record<string, boolean>) {
  for (const seed of seeds) {
    const recorded = kind === 'any' ? recordedOutcomes(seed) : undefined
    for (const [at, trial] of (await trialsOf(library, seed, kind)).entries()) {
      const isNoWorse = recorded === undefined || ['right', recorded[at]].includes(trial.outcome)
      for (const [rule, holds] of Object.entries({ [`as recorded: ${recorded?.[at]}`]: isNoWorse, ...rules(trial) }))
        if (!holds) expect.fail(`not ${rule}\n${trial.report()}`)
    }
  }
}

function ofAnySchema({ isAllowed, warnings, converts, convertsStored, fallsBack }: Trial): Record<string, boolean> {
  const count = warnings.split('Convert in a codec').length - 1
  return {
    allowed: isAllowed,
    'warned once': !(convertsStored || fallsBack) || count === 1,
    quiet: converts || fallsBack || count === 0,
  }
}

describe('random edits with an older schema', () => {
  for (let first = Number(TEST_SEED); first < Number(TEST_SEED) + SCHEMAS; first += SCHEMAS_PER_TEST) {
    const seeds = Array.from({ length: SCHEMAS_PER_TEST }, (_, at) => first + at)

    it(`are read as the function made them, and keep unseen fields, from seed ${first}`, () =>
      check(seeds, 'any', ofAnySchema))

    // A plain call drops the fields that its schema does not know, and says so.
    it(`are right if the schema does not convert and items keep their id, from seed ${first}`, () =>
      check(seeds, 'checking', ({ call, outcome, warnings, fallsBack }) => ({
        right: outcome === 'right' || (outcome === 'dropped' && call.startsWith('plain')),
        'quiet without a fallback': warnings.split('converts').length - 1 === Number(fallsBack),
      })))

    it(`are exact with a two-way codec, from seed ${first}`, () =>
      check(seeds, 'two-way', ({ outcome, warnings }) => ({ exact: outcome === 'right', quiet: warnings === '' })))
  }

  it('find sorted items although a derived field has the same values by chance', () =>
    check([302, 1032], 'any', ofAnySchema))
  it('convert no untouched field of an item that shares a value with another', () =>
    check([260911271], 'any', ofAnySchema))
  it('drop no unknown field to find a stored form for a new item', () => check([72], 'any', ofAnySchema))
})
