/**
 * A module hook that adds TEST_SEED_OFFSET to the seed of each SeededRandom, also in `openEnsemble`. So a test with
 * a fixed seed runs another interleaving, and the library reads no variable of the tests.
 */
import { registerHooks } from 'node:module'

const { TEST_SEED_OFFSET = '' } = process.env
if (!/^\d*$/.test(TEST_SEED_OFFSET)) throw new Error(`TEST_SEED_OFFSET must be a whole number: ${TEST_SEED_OFFSET}`)
if (TEST_SEED_OFFSET !== '') registerHooks({ load })

/** It reads the variable each time, because setup.ts clears that during a test that keeps its seed. */
const WITH_OFFSET = `
SeededRandom = class extends SeededRandom {
  constructor(seed, purpose) {
    super(seed + Number(process.env.TEST_SEED_OFFSET ?? 0), purpose)
  }
}`

function load(url, context, nextLoad) {
  const loaded = nextLoad(url, context)
  if (!url.endsWith('/lib/testing/seeded-random.ts')) return loaded
  return { ...loaded, source: `${Buffer.from(loaded.source)}${WITH_OFFSET}` }
}
