/**
 * Tries every order of events of three peers, two transactions, two crashes and one partition, up to --states states.
 * npm run suite -- small-scope [--states 1000000] [--seed 1] [--txns 2] [--crashes 2] [--partitions 1] [--timers 1]
 * [--changes 0] [--all] [--mutant NAME]
 * - It exits with code 1 after a violation, and prints the events that lead to it.
 * - --changes N adds a fourth peer and N requests: from three voters to four, and back to any three.
 * - --all searches one state after the other instead of random parts. It ends only if the scope is small enough.
 * - --mutant runs with a mutant of test/simulation/mutants.
 */
import { parseArgs } from 'node:util'
import { mutants } from '../mutants/mutants.ts'
import { search } from './search.ts'

const { values } = parseArgs({
  options: {
    states: { type: 'string', default: '1000000' },
    seed: { type: 'string', default: '1' },
    txns: { type: 'string', default: '2' },
    crashes: { type: 'string', default: '2' },
    partitions: { type: 'string', default: '1' },
    timers: { type: 'string', default: '1' },
    changes: { type: 'string', default: '0' },
    all: { type: 'boolean', default: false },
    mutant: { type: 'string' },
  },
})
const [states, seed, txns, crashes, partitions, timers, changes] = (
  ['states', 'seed', 'txns', 'crashes', 'partitions', 'timers', 'changes'] as const
).map(name => {
  const value = Number(values[name])
  if (!Number.isSafeInteger(value) || value < 0) throw new Error(`--${name} is a whole number`)
  return value
}) as [number, number, number, number, number, number, number]
const scope = { txns, crashes, partitions, timers, changes }
const mutant = mutants.find(({ name }) => name === values.mutant)
if (values.mutant !== undefined && mutant === undefined)
  throw new Error(`--mutant is one of: ${mutants.map(({ name }) => name).join('; ')}`)
mutant?.apply()

const began = performance.now()
const cpu = process.cpuUsage()
const found = search({ scope, states, seed, all: values.all })
const { user, system } = process.cpuUsage(cpu)
const { seen } = found
console.log(
  `small scope ${JSON.stringify(scope)}, seed ${seed}${mutant === undefined ? '' : `, mutant: ${mutant.name}`}: ` +
    `${found.states} states${found.complete ? ', all there are' : ''} by ${found.steps} steps, ${found.localStates} states of single peers (${found.checkedSteps} steps taken by two ways), ` +
    `up to ${found.deepest} events deep; acknowledged in ${seen.acknowledged}, a second epoch in ${seen.epochs}, ` +
    `a crash in ${seen.crashed}, cut in ${seen.cut}, an early commit in ${seen.early}; ` +
    (changes > 0
      ? `four voters in ${seen.grown}, three again in ${seen.shrunk}, a joint election in ${seen.interrupted}; `
      : '') +
    `${Math.round((performance.now() - began) / 1000)} s, ${((user + system) / 1e6).toFixed(1)} s of CPU`,
)
if (found.violation !== undefined) {
  console.log(`VIOLATION: ${found.violation.message}`)
  for (const event of found.path) console.log(`  ${event}`)
  process.exitCode = 1
}
