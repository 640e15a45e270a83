/**
 * A module hook that adds TEST_SEED_OFFSET to the seed of each SeededRandom, also in `openEnsemble`. So a test with
 * a fixed seed runs another interleaving, and the library reads no variable of the tests.
 */
import { register } from 'node:module'
import { isMainThread } from 'node:worker_threads'

const { TEST_SEED_OFFSET = '' } = process.env
if (!/^\d*$/.test(TEST_SEED_OFFSET)) throw new Error(`TEST_SEED_OFFSET must be a whole number: ${TEST_SEED_OFFSET}`)
if (isMainThread && TEST_SEED_OFFSET !== '') register(import.meta.url)

/** It reads the variable each time, because setup.ts clears that during a test that keeps its seed. */
const WITH_OFFSET = `
SeededRandom = class extends SeededRandom {
  constructor(seed, purpose) {
    super(seed + Number(process.env.TEST_SEED_OFFSET ?? 0), purpose)
  }
}`

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context)
  if (!url.endsWith('/lib/testing/seeded-random.ts')) return loaded
  return { ...loaded, source: `${Buffer.from(loaded.source)}${WITH_OFFSET}` }
}
