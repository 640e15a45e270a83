/**
 * npm run suite -- faults [--kills 300] [--partitions 60] [--links 24] [--pauses 30] [--changes 3] [--seed S]
 *                        [--mutant MUTANT] [--proxy]
 *
 * Kills, partitions and suspends real processes on real disks, and disturbs their links.
 * After a violation it exits with code 1, and prints the violation and the command that repeats the run.
 * Partitions run in network namespaces. Where these are not permitted, or with --proxy, they run through the proxy.
 */
import { parseArgs } from 'node:util'
import { type Mutant, mutants } from '../crash/mutants.ts'
import { loopback } from '../harness/network.ts'
import type { PhaseKind } from './cycles.ts'
import { type PhaseOptions, type PhaseResult, runPhase } from './fault-run.ts'
import { changeMembers } from './members-change.ts'
import { insideNamespaces, namespaces, namespacesMissing, prepareInside, runInside } from './namespaces.ts'
import { proxied } from './proxy.ts'
import { report } from './report.ts'

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '300' },
    partitions: { type: 'string', default: '60' },
    links: { type: 'string', default: '24' },
    pauses: { type: 'string', default: '30' },
    changes: { type: 'string', default: '3' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 31)) },
    mutant: { type: 'string' },
    proxy: { type: 'boolean', default: false },
  },
})

/** How many cycles one ensemble lasts. Its log is kept whole, and must stay small enough to be read again. */
const CYCLES_MAX: Readonly<Record<PhaseKind, number>> = { kill: 50, partition: 20, link: 12, pause: 15 }

async function main(): Promise<number> {
  const mutant = values.mutant as Mutant | undefined
  if (mutant !== undefined && !mutants.includes(mutant)) throw new Error(`--mutant is one of ${mutants.join(', ')}`)
  const counts = { kill: values.kills, partition: values.partitions, link: values.links, pause: values.pauses }
  if (![...Object.values(counts), values.changes, values.seed].every(each => /^\d+$/.test(each)))
    throw new Error('give whole numbers')
  const seed = Number(values.seed)

  const missing = values.proxy ? 'not wanted' : insideNamespaces() ? undefined : namespacesMissing()
  if (missing === undefined && !insideNamespaces()) return runInside()
  if (insideNamespaces()) prepareInside()
  const command = `npm run suite -- faults ${process.argv.slice(2).join(' ')}`
  console.log(
    `fault test: ${JSON.stringify(counts)}, changes of members ${values.changes}, seed ${seed}${mutant === undefined ? '' : `, mutant ${mutant}`}`,
  )
  if (missing !== undefined) console.log(`skipped: namespaces, so partitions run through the proxy alone: ${missing}`)
  const networks: Readonly<Record<PhaseKind, PhaseOptions['network']>> = {
    kill: loopback,
    partition: missing === undefined ? namespaces : proxied,
    link: proxied,
    pause: loopback,
  }
  const results: PhaseResult[] = []
  for (const [kind, count] of Object.entries(counts) as [PhaseKind, string][]) {
    let left = Number(count)
    for (let phase = 0; left > 0 && results.every(({ violations }) => violations.length === 0); phase++) {
      const cycles = left <= 3 ? left : Math.min(CYCLES_MAX[kind], Math.ceil(left / 2))
      const before = Number(count) - left
      left -= cycles
      const members = phase % 2 === 0 ? 3 : 5
      const options = {
        kind,
        members,
        cycles,
        before,
        seed: seed + results.length,
        network: networks[kind],
        mutant,
        say: console.log,
      }
      console.log(`${kind}: ${cycles} cycles, ${members} members`)
      const result = await runPhase(options)
      results.push(result)
      for (const violation of result.violations) console.log(`VIOLATION: ${violation}`)
    }
  }
  const violations = results.flatMap(result => result.violations)
  for (let change = 0; change < Number(values.changes) && violations.length === 0; change++) {
    console.log('members: from three to five')
    violations.push(...(await changeMembers({ seed: seed + change, say: line => console.log(`      ${line}`) })))
    for (const violation of violations) console.log(`VIOLATION: ${violation}`)
  }
  console.log(report(results))
  if (violations.length === 0) {
    console.log('passed: no acknowledged write is lost, no older leader was heard, every stream shows the last value')
    return 0
  }
  console.log(`again: ${command}${command.includes('--seed') ? '' : ` --seed ${seed}`}`)
  return 1
}

const began = performance.now()
const code = await main()
if (insideNamespaces() || code !== 0 || values.proxy)
  console.log(`took ${Math.round((performance.now() - began) / 1000)} s`)
process.exit(code)
