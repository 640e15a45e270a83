/** `npm run simulate:fleet`: runs seeds of whole fleets, and prints those that fail. README.md has the options. */
import { parseArgs } from 'node:util'
import { fleetMutants } from './fleet-mutants.js'
import { fleetRun } from './fleet-run.js'
import { fleetScenarioOf } from './fleet-scenario.js'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    mutant: { type: 'string' },
    trace: { type: 'boolean' },
  },
})
const first = Number(values.seed ?? 1)
const count = Number(values.seeds ?? (values.seed === undefined ? 100 : 1))
if (![first, count].every(number => Number.isInteger(number) && number > 0))
  throw new Error('--seed and --seeds must be whole numbers above 0')
const mutant = fleetMutants.find(({ name }) => values.mutant !== undefined && name.includes(values.mutant))
if (values.mutant !== undefined && mutant === undefined) throw new Error(`no mutant is named "${values.mutant}"`)

const totals = new Map([['failed', 0]])
for (let seed = first; seed < first + count; seed++) {
  const scenario = fleetScenarioOf(seed)
  const trace = values.trace ? console.log : undefined
  trace?.(JSON.stringify(scenario))
  const { violation, counts } = await fleetRun(seed, { apply: mutant?.apply, trace })
  for (const [name, times] of Object.entries({ ...counts, failed: violation ? 1 : 0 }))
    totals.set(name, (totals.get(name) ?? 0) + times)
  if (violation === undefined) continue
  console.log(`seed ${seed} (${scenario.kind}): ${violation.row} ${violation.message}`)
  process.exitCode = 1
}
console.log(`${count} seeds: ${[...totals].map(([name, times]) => `${times} ${name}`).join(', ')}`)
