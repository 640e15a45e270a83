/** Maps whose entries expire, under faults and wrong clocks, and the mutants of their checker. */
import { expect } from 'chai'
import { eachSeed } from '../each-seed.ts'
import { importMutant } from '../store-rules/source-mutant.ts'
import * as entry from './recipe-run.ts'

const SEEDS_MAX = 40
const EARLY = /deleted before its time/

const mutants: readonly (readonly [name: string, file: string, from: string, to: string, found: RegExp])[] = [
  ['the sweep deletes without its check', 'sweeper', "unchangedStep(path, 'data', mzxid)", 'checkStep(path)', EARLY],
  ['the sweep trusts its own clock', 'sweeper', 'Math.min(leaderTime, this.#rule.now())', 'this.#rule.now()', EARLY],
  ['no instance sweeps', 'sweeper', 'await this.#sweep(until)', 'false', /never deleted/],
  ['a read deletes what it finds expired', 'znode-writer', 'write !== deleting ?', 'false ?', EARLY],
  ['a write sees an expired entry', 'znode-writer', 'rule.hasExpired(path, data, reads)', 'false', /gets the expired/],
  ['get waits for the timer', 'map-entries', 'timer.timeOf(key) <= timer.now()', 'false', /gets the expired/],
]

describe('simulation of a map whose entries expire', function () {
  this.timeout(300_000)
  const options = { scenario: { recipes: ['expiring-map'] } }

  eachSeed('C31: holds', { inGate: 1, last: 3 }, async seed => {
    const { violation } = await entry.recipeRun(seed, options)
    expect(violation, `seed ${seed}: ${violation?.message}`).to.equal(undefined)
  })

  for (const [name, file, from, to, found] of mutants)
    it(`fails if ${name} @mutant`, async () => {
      const change = { file: `lib/client/shared/${file}.ts`, from, to }
      const changed = await importMutant<typeof entry>('test/simulation/recipes/recipe-run.ts', [change])
      let message: string | undefined
      for (let seed = 1; seed <= SEEDS_MAX; seed++)
        message ??= (await changed.recipeRun(seed, options)).violation?.message
      expect(message).to.match(found)
    })
})
