/**
 * npm run suite -- crash [--kills 50] [--seed S] [--mutant ack-early|lose-last-group|…]
 *
 * After a violation it exits with code 1, and prints the violation and the command that repeats the run.
 */
import { parseArgs } from 'node:util'
import { runCrashTest } from './crash-run.ts'
import { type Mutant, mutants } from './mutants.ts'

const { values } = parseArgs({
  options: { kills: { type: 'string', default: '50' }, seed: { type: 'string' }, mutant: { type: 'string' } },
})
const kills = Number(values.kills)
const seed = values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : Number(values.seed)
const mutant = values.mutant as Mutant | undefined
if (!Number.isInteger(kills) || kills < 1 || !Number.isInteger(seed))
  throw new Error('--kills and --seed are whole numbers')
if (mutant !== undefined && !mutants.includes(mutant)) throw new Error(`--mutant is one of ${mutants.join(', ')}`)

console.log(`crash test: ${kills} kills, seed ${seed}${mutant === undefined ? '' : `, mutant ${mutant}`}`)
const began = performance.now()
const { violations } = await runCrashTest({ kills, seed, mutant, say: console.log })
console.log(`took ${Math.round((performance.now() - began) / 1000)} s`)
if (violations.length === 0) console.log('passed: every acknowledged write is there, in order; all digests are equal')
else {
  for (const violation of violations) console.log(`VIOLATION: ${violation}`)
  const withMutant = mutant === undefined ? '' : ` --mutant ${mutant}`
  console.log(`again: npm run suite -- crash --kills ${kills} --seed ${seed}${withMutant}`)
  process.exitCode = 1
}
