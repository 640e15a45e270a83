/** The simulation of jobs that are stopped or removed, and mutants beside those of queue-mutants.ts. */
import { expect } from 'chai'
import { importMutant } from '../store-rules/source-mutant.ts'
import * as entry from './recipe-run.ts'

const ENTRY = 'test/simulation/recipes/recipe-run.ts'
const SEEDS_MAX = 20
const scenario = { recipes: ['job-stops'] }

/** The violation that it must cause, and its change in a file of `lib/recipes/`. */
type Mutant = readonly [name: string, found: RegExp, file: string, from: string, to: string]

const mutants: readonly Mutant[] = [
  ['a job gets half of its time', /K30.*aborts/, 'work/graceful-stop', 'FINISH_SHARE = 4 / 5', 'FINISH_SHARE = 2 / 5'],
  [
    'a schedule goes on after its run',
    /K30.*begins after|K5/,
    'schedule/leadership-end',
    'if (this.#caller?.aborted) this.#end()',
    '',
  ],
  [
    'an item that returns during a stop comes again',
    /K30.*runs again/,
    'queue/workers/queue-worker',
    'signal?.aborted && noticed() !== undefined',
    'signal?.aborted',
  ],
]

async function violationOf(run: typeof entry.recipeRun, seed: number): Promise<string> {
  const { violation } = await run(seed, { scenario })
  return violation === undefined ? '' : `seed ${seed}: ${violation.row}: ${violation.message}`
}

describe('simulation of jobs that are stopped or removed', function () {
  this.timeout(280_000)

  for (const [first, last, tag] of [
    [1, 2, ''],
    [3, 30, ' @long'],
  ] as const)
    it(`K30, K31, K32: holds for seeds ${first} to ${last}${tag}`, async () => {
      for (let seed = first; seed <= last; seed++) expect(await violationOf(entry.recipeRun, seed)).to.equal('')
    })

  for (const [name, found, file, from, to] of mutants)
    it(`notices that ${name} @mutant`, async () => {
      const { recipeRun } = await importMutant<typeof entry>(ENTRY, [{ file: `lib/recipes/${file}.ts`, from, to }])
      const seen: string[] = []
      for (let seed = 1; seed <= SEEDS_MAX; seed++) {
        seen.push(await violationOf(recipeRun, seed))
        if (found.test(seen.at(-1)!)) return
      }
      expect.fail(`seen: ${seen.filter(Boolean).join('\n')}`)
    })
})
