/**
 * npm run suite -- store-model [--only TEXT] [--mutants]
 * - It searches the large scopes and those of the mutants, and exits with code 1 after a violation.
 * - --mutants prints how the model fails without each rule.
 * - --only takes the scopes or rules whose name has this text.
 */
import { parseArgs } from 'node:util'
import type { Rule } from './rules.ts'
import { large, refutedIn } from './scopes.ts'
import { search } from './search.ts'

const { values } = parseArgs({
  options: { only: { type: 'string', default: '' }, mutants: { type: 'boolean', default: false } },
})
const scopes = Object.entries(values.mutants ? refutedIn : { ...refutedIn, ...large })
const chosen = scopes.filter(([name]) => name.includes(values.only))
if (chosen.length === 0) throw new Error(`--only is a part of: ${scopes.map(([name]) => name).join('; ')}`)

for (const [name, scope] of chosen) {
  const { states, violation, events } = search(scope, values.mutants ? (name as Rule) : undefined)
  console.log(`${values.mutants ? 'without the rule: ' : ''}${name}: ${violation ?? 'holds'} (${states} states)`)
  for (const event of events) console.log(`  ${event}`)
  if ((violation !== undefined) !== values.mutants) process.exitCode = 1
}
