/**
 * npm run suite -- powercut [--cuts 500] [--seed S] [--mutant unsynced|plain-compaction|…]
 *
 * It cuts the power that often under a data directory. Without a mutant, it then does so under a store in a directory.
 * A seed fixes the steps and the random choices. The file operations that they meet vary a little with the timing of
 * threads. After a violation it exits with code 1, and prints the violation and the command that repeats the run.
 * Without strace (Debian: apt-get install strace) it cannot record. It says so and exits with code 0.
 */
import { parseArgs } from 'node:util'
import { cutFileStore } from './file-store-run.ts'
import { type Mutant, mutants } from './mutants.ts'
import { runPowerCutTest } from './powercut-run.ts'
import { cannotRecord } from './trace.ts'

const { values } = parseArgs({
  options: { cuts: { type: 'string', default: '500' }, seed: { type: 'string' }, mutant: { type: 'string' } },
})
const cuts = Number(values.cuts)
const seed = values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(values.seed)
const mutant = values.mutant as Mutant | undefined
if (!Number.isInteger(cuts) || cuts < 1 || !Number.isInteger(seed))
  throw new Error('--cuts and --seed are whole numbers')
if (mutant !== undefined && !mutants.includes(mutant)) throw new Error(`--mutant is one of ${mutants.join(', ')}`)

const reason = cannotRecord()
if (reason !== undefined) console.log(`skipped: ${reason}`)
else {
  const what = mutant === undefined ? '' : `, mutant ${mutant}`
  console.log(`power cut test: ${cuts} cuts, seed ${seed}${what}`)
  const began = performance.now()
  const {
    violations: ofDirectory,
    verdicts,
    refusedUnordered,
    acknowledged,
    compactions,
  } = await runPowerCutTest({
    cuts,
    seed,
    mutant,
    say: console.log,
  })
  console.log(
    `${acknowledged} steps acknowledged, ${compactions} compactions of the log; images: ${verdicts.found} whole, ${verdicts.lost} with a loss, ${verdicts.refused} refused ` +
      `(${refusedUnordered} of them where names keep no order); took ${Math.round((performance.now() - began) / 1000)} s`,
  )
  const ofStore = mutant === undefined ? await cutFileStore({ cuts, seed }) : undefined
  if (ofStore)
    console.log(`file store: ${ofStore.acknowledged} writes acknowledged, ${ofStore.frames} frames, ${cuts} cuts`)
  const violations = [...ofDirectory, ...(ofStore?.violations ?? [])]
  if (violations.length === 0) console.log('passed: everything acknowledged is there, and nothing else')
  else {
    for (const violation of violations.slice(0, 20)) console.log(`VIOLATION: ${violation}`)
    if (violations.length > 20) console.log(`and ${violations.length - 20} more`)
    const withMutant = mutant === undefined ? '' : ` --mutant ${mutant}`
    console.log(`again: npm run suite -- powercut --cuts ${cuts} --seed ${seed}${withMutant}`)
    process.exitCode = 1
  }
}
