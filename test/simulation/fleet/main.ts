/** `npm run simulate:fleet`: runs seeds of whole fleets, and prints those that fail. README.md has the options. */
import { parseArgs } from 'node:util'
import { type FleetMutant, fleetMutants } from './fleet-mutants.ts'
import { fleetRun } from './fleet-run.ts'
import { fleetScenarioOf } from './fleet-scenario.ts'
import { type RolloutMutant, rolloutMutants } from './rollouts/rollout-mutants.ts'
import { rolloutRun } from './rollouts/rollout-run.ts'
import { rolloutScenarioOf } from './rollouts/rollout-scenario.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    mutant: { type: 'string' },
    rollouts: { type: 'boolean' },
    trace: { type: 'boolean' },
  },
})
const first = Number(values.seed ?? 1)
const count = Number(values.seeds ?? (values.seed === undefined ? 100 : 1))
if (![first, count].every(number => Number.isInteger(number) && number > 0))
  throw new Error('--seed and --seeds must be whole numbers above 0')
const mutants: readonly (FleetMutant & Partial<RolloutMutant>)[] = values.rollouts ? rolloutMutants : fleetMutants
const mutant = mutants.find(({ name }) => values.mutant !== undefined && name.includes(values.mutant))
if (values.mutant !== undefined && mutant === undefined) throw new Error(`no mutant is named "${values.mutant}"`)

const totals = new Map([['failed', 0]])
for (let seed = first; seed < first + count; seed++) {
  const scenario = values.rollouts ? { ...rolloutScenarioOf(seed), ...mutant?.aim } : fleetScenarioOf(seed)
  const trace = values.trace ? console.log : undefined
  trace?.(JSON.stringify(scenario))
  const { violation, counts } = await (values.rollouts ? rolloutRun : fleetRun)(seed, { ...mutant, trace })
  for (const [name, times] of Object.entries({ ...counts, failed: violation ? 1 : 0 }))
    totals.set(name, (totals.get(name) ?? 0) + times)
  if (violation === undefined) continue
  console.log(`seed ${seed} (${scenario.kind}): ${violation.row} ${violation.message}`)
  process.exitCode = 1
}
console.log(`${count} seeds: ${[...totals].map(([name, times]) => `${times} ${name}`).join(', ')}`)
