/**
 * npm run suite -- disk-errors [--points 200] [--seed S] [--mutant]
 *
 * After a violation it exits with code 1, and prints the violation and the command that repeats the run.
 * `--mutant` uses a store that swallows failed appends, which the test must find.
 */
import { parseArgs } from 'node:util'
import { runDiskErrors } from './disk-error-run.ts'

const { values } = parseArgs({
  options: {
    points: { type: 'string', default: '200' },
    seed: { type: 'string' },
    mutant: { type: 'boolean', default: false },
  },
})
const points = Number(values.points)
const seed = values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(values.seed)
if (!Number.isInteger(points) || points < 1 || !Number.isInteger(seed)) {
  throw new Error('--points and --seed are whole numbers')
}
const began = performance.now()
const { violations, skipped, ...counts } = await runDiskErrors({
  points,
  seed,
  say: console.log,
  mutant: values.mutant,
})
for (const reason of skipped) console.log(`skipped: ${reason}`)
console.log(
  `${counts.points} failed calls and ${counts.fullDisks} full disks: ${counts.failStops} stopped, ${counts.refusedStarts} starts refused, ` +
    `${counts.unharmed} did no harm; ${counts.acknowledged} acknowledged writes looked for; seed ${seed}; ` +
    `took ${Math.round((performance.now() - began) / 1000)} s`,
)
if (violations.length === 0) console.log('passed: nothing acknowledged is lost, and every restart is clean')
else {
  for (const violation of violations) console.log(`VIOLATION: ${violation}`)
  const withMutant = values.mutant ? ' --mutant' : ''
  console.log(`again: npm run suite -- disk-errors --points ${points} --seed ${seed}${withMutant}`)
  process.exitCode = 1
}
