/** The simulation of a queue's keys, controls and concurrency, and a mutant for each of their promises. */
import { expect } from 'chai'
import { eachSeed } from '../each-seed.ts'
import { importMutant } from '../store-rules/source-mutant.ts'
import * as entry from './recipe-run.ts'

const ENTRY = 'test/simulation/recipes/recipe-run.ts'
const SEEDS_MAX = 40
const scenario = { recipes: ['queue-keys'] }

/** The violation that it must cause, and its change in a file of `lib/recipes/queue/`. */
type Mutant = readonly [name: string, found: RegExp, file: string, from: string, to: string]

const mutants: readonly Mutant[] = [
  [
    'a put adds a second item',
    /two items/,
    'queue-keys',
    'return [...removal, op.delete(pointer),',
    'return [op.delete(pointer),',
  ],
  ['a put on a running item adds one', /two items|K1/, 'queue-keys', '!item.lease?.endsWith(KEYED_LEASE)', 'true'],
  [
    'a taker finishes any version',
    /has never run/,
    'queue-keys',
    'op.delete(path, { version: pointer.stat.version })',
    'op.delete(path)',
  ],
  [
    'a waiting item keeps its value',
    /never been in the queue/,
    'queue-keys',
    '[...removal, op.create(entry, data, { acl }),',
    '[',
  ],
  [
    'a waiting item keeps its priority',
    /priority of an older/,
    'queue-keys',
    '&& priority === priorityOf(item.id)',
    '',
  ],
  ['a waiting item gets no delay', /ms early/, 'queue-keys', "'waiting' && delay === 0 &&", "'waiting' &&"],
  ['the next run gets no delay', /ms early/, 'queue-keys', 'until <= now.earliest', 'true'],
  [
    'the taker after a crash keeps the count',
    /of an older value|ms early/,
    'queue-claim',
    '|| nextRunOf(pointer) !== undefined',
    '',
  ],
  [
    'a dead item stays',
    /never been in the queue/,
    'queue-keys',
    'const removal = removalSteps(',
    'if (item.hasLetter) return []\n const removal = removalSteps(',
  ],
  [
    'a claim that is given up writes an older value',
    /come back/,
    'queue-claim',
    'op.delete(path), ...guard,',
    'op.delete(path),',
  ],
  [
    'a shared write keeps the first value',
    /never been in the queue/,
    'puts/put-steps',
    'this.#puts.flatMap(put => (put.hash',
    'this.#puts.toReversed().flatMap(put => (put.hash',
  ],
  ['a key outlasts its item', /key has no item/, 'queue-keys', ', op.delete(parentOf(path))', ''],
  [
    'cancel takes a conflict for success',
    /removed nothing/,
    'queue-controls',
    'if (conflict === undefined) return true',
    'return true',
  ],
  ['a claim ignores a pause', /during a pause/, 'queue-claim', 'if (entry.isPaused)', 'if (false)'],
  [
    'a purge removes dead letters',
    /no call has asked/,
    'bulk-changes',
    "status !== 'waiting' && status !== 'delayed'",
    "status === undefined || status === 'running'",
  ],
  [
    'a purge leaves delayed items',
    /purge has left/,
    'bulk-changes',
    "status !== 'waiting' && status !== 'delayed'",
    "status !== 'waiting'",
  ],
  [
    'a purge removes an item that was running at its confirmation',
    /not queued at the confirmation/,
    'bulk-changes',
    ' && wasWaitingAt(zxid, entry!, record?.value)',
    '',
  ],
  [
    'a purge removes a value that was put after its confirmation',
    /not queued at the confirmation/,
    'bulk-changes',
    'return (pointer?.stat.mzxid ?? entry!.czxid) <= zxid &&',
    'return entry!.czxid > zxid ||',
  ],
  [
    'discardAll removes a later dead letter',
    /not dead at the confirmation/,
    'bulk-changes',
    ' && (lock?.czxid ?? 0n) <= zxid',
    '',
  ],
  [
    'a postponement counts as a failure',
    /of them postponed/,
    'queue-item',
    '#delay(afterPostponement,',
    '#delay(afterFailure,',
  ],
  [
    'a postponement has no delay',
    /end of its postponement/,
    'queue-item',
    'afterPostponement, delay,',
    'afterPostponement, 0,',
  ],
  [
    'putBackAll skips letters',
    /putBackAll has left/,
    'bulk-changes',
    'fits: wasDeadAt,',
    'fits: (item, zxid) => wasDeadAt(item, zxid) && item.lock!.czxid % 2n === 0n,',
  ],
  [
    'remove deletes a later put of the key',
    /no call has asked|at the confirmation/,
    'items/item-removal',
    'revision === revisionOf(entry, pointer)\n  if (!isListed',
    'true\n  if (!isListed',
  ],
  [
    'remove deletes a running item without the option',
    /K2:|while it runs/,
    'items/item-removal',
    "running || item.status !== 'running'",
    'true',
  ],
  [
    'remove deletes a put that came during the listed run',
    /while it runs/,
    'items/listed-items',
    'isRun ? stat.czxid :',
    'false ? stat.czxid :',
  ],
  [
    'remove takes a conflict for success',
    /reports .* as removed/,
    'items/item-removal',
    'if (conflict === undefined) return true',
    'return true',
  ],
  ['remove gives up after a conflict', /remove has left/, 'items/item-removal', 'await retry.after(conflict)', 'break'],
  [
    'a lower concurrency leaves the waits',
    /K23/,
    'workers/worker-slots',
    'if (this.#count > limit)',
    'if (limit === 0)',
  ],
]

async function violationOf(run: typeof entry.recipeRun, seed: number): Promise<string> {
  const { violation } = await run(seed, { scenario })
  return violation === undefined ? '' : `seed ${seed}: ${violation.row}: ${violation.message}`
}

describe('simulation of a queue with keys', function () {
  this.timeout(280_000)

  eachSeed('K21 to K24: holds', { inGate: 1, last: 80 }, async seed =>
    expect(await violationOf(entry.recipeRun, seed), `seed ${seed}`).to.equal(''),
  )

  for (const [name, found, file, from, to] of mutants)
    it(`notices that ${name} @mutant`, async () => {
      const { recipeRun } = await importMutant<typeof entry>(ENTRY, [
        { file: `lib/recipes/queue/${file}.ts`, from, to },
      ])
      const seen: string[] = []
      for (let seed = 1; seed <= SEEDS_MAX; seed++) {
        seen.push(await violationOf(recipeRun, seed))
        if (found.test(seen.at(-1)!)) return
      }
      expect.fail(`seen: ${seen.filter(Boolean).join('\n')}`)
    })
})
