/** Shared values and maps under faults, and the mutants of their checker. */
import { expect } from 'chai'
import { eachSeed } from '../each-seed.ts'
import { importMutant } from '../store-rules/source-mutant.ts'
import * as entry from './recipe-run.ts'

const BATCHES = 'lib/client/shared/write-batches.ts'
const VIEW = 'lib/client/calls/transaction-view.ts'
const WRITE = 'if (data !== read) recorded.replace(path, read, data)'
/** About one seed in 20 finds the rarest mutant. */
const SEEDS_MAX = 200

const mutants: readonly (readonly [name: string, file: string, from: string, to: string, found: RegExp])[] = [
  ['a write does not check its read', BATCHES, WRITE, `${WRITE}; if (read) recorded.checks.length = 0`, /has lost/],
  ['a refusal does not check its read', BATCHES, WRITE, `${WRITE}; else recorded.checks.length = 0`, /outdated/],
  ['calls apply in reverse', BATCHES, 'of [...calls]', 'of [...calls].reverse()', /overtaken|last call|not written/],
  [
    'a call keeps its first result',
    BATCHES,
    'call.ended = { result }',
    'call.ended = call.first ??= { result }',
    /gets/,
  ],
  [
    'a sent call counts as not applied',
    BATCHES,
    "? 'unknown' : 'not-applied'",
    "&& 'not-applied' || undefined",
    /is refused/,
  ],
  [
    'a lost answer is repeated',
    BATCHES,
    'for (const call of included) call.reject',
    "if (error.outcome !== 'unknown') for (const call of included) call.reject",
    /twice|and is refused/,
  ],
  ['a set without an answer is repeated', BATCHES, 'needsOtherChecks(error)', 'true', /twice|is refused/],
  ['a sent set counts as not applied', BATCHES, 'apply(call, undefined)', 'void call', /is refused/],
  ['the first of several sets counts', BATCHES, 'included.at(-1)', 'included.at(0)', /not written|last call/],
  ['a transaction has one write', VIEW, 'this.writes.push({ path, step })', 'this.writes[0] = { path, step }', /half/],
]

describe('simulation of shared values and maps', function () {
  this.timeout(300_000)
  const options = { scenario: { recipes: ['shared'] } }

  eachSeed('C29: holds', { inGate: 1, last: 3 }, async seed => {
    const { violation } = await entry.recipeRun(seed, options)
    expect(violation, `seed ${seed}: ${violation?.message}`).to.equal(undefined)
  })

  for (const [name, file, from, to, found] of mutants)
    it(`fails if ${name} @mutant`, async () => {
      const changed = await importMutant<typeof entry>('test/simulation/recipes/recipe-run.ts', [{ file, from, to }])
      let message: string | undefined
      for (let seed = 1; seed <= SEEDS_MAX; seed++)
        message ??= (await changed.recipeRun(seed, options)).violation?.message
      expect(message).to.match(found)
    })
})
