/**
 * Runs every mutant, at every depth, and looks for the seeds that kill it.
 *   npm run suite -- mutants                       each mutant with its recorded seeds; fails if one survives
 *   npm run suite -- mutants --discover            searches seeds 1 to 200 and writes run/kills.json
 *   npm run suite -- mutants --discover --only sync --seeds 500 --jobs 1
 *   npm run suite -- mutants --discover --new      only the mutants that have no seeds yet
 *   npm run suite -- mutants --depth host          only the mutants of hosts and clients (or core, or recipes)
 */
import { parseArgs } from 'node:util'
import { Farm } from '../../campaign/farm.ts'
import type { Job } from '../../campaign/job.ts'
import { hostMutants } from '../../host/mutants/host-mutants.ts'
import type { Depth } from '../../outcome.ts'
import { recipeMutants } from '../../recipes/recipe-mutants.ts'
import { mutants } from '../mutants.ts'
import { type Kill, readKills, writeKills } from './kills.ts'

const KILLS = 3

const { values } = parseArgs({
  options: {
    discover: { type: 'boolean', default: false },
    new: { type: 'boolean', default: false },
    jobs: { type: 'string' },
    only: { type: 'string', default: '' },
    depth: { type: 'string', default: 'both' },
    seeds: { type: 'string', default: '200' },
  },
})

/** Runs of hosts take longer, and their mutants are killed sooner. */
const SLOW_SEEDS_MAX = 60

interface AnyMutant {
  readonly name: string
  readonly rows: readonly string[]
  readonly depth?: Depth
}

const all: readonly AnyMutant[] = [
  ...mutants,
  ...hostMutants.map(each => ({ ...each, depth: 'host' as const })),
  ...recipeMutants.map(each => ({ ...each, depth: 'recipes' as const })),
]
const recorded = readKills()
const chosen = all
  .filter(({ name }) => !(values.new && recorded.has(name)))
  .filter(
    ({ name, depth = 'core' }) => name.includes(values.only) && (values.depth === 'both' || values.depth === depth),
  )
const found = new Map<string, { seed: number; row: string; events: number }[]>(chosen.map(each => [each.name, []]))
const seen = new Map<string, Map<string, number>>(chosen.map(each => [each.name, new Map()]))

/** Goes mutant by mutant and seed by seed until each is killed often enough. Workers may be a few seeds ahead. */
function* jobs(): Generator<Job> {
  for (const { name, depth } of chosen) {
    const length = Math.min(Number(values.seeds), depth === undefined ? Number.POSITIVE_INFINITY : SLOW_SEEDS_MAX)
    const seeds = values.discover ? Array.from({ length }, (_, index) => index + 1) : (recorded.get(name)?.seeds ?? [])
    for (const seed of seeds) {
      if (values.discover && found.get(name)!.length >= KILLS) break
      yield { seed, depth, mutant: name }
    }
  }
}

const farm = new Farm(values.jobs === undefined ? undefined : Number(values.jobs))
await farm.run(jobs(), ({ job, violation }) => {
  if (violation === undefined) return
  const { name, rows } = all.find(each => each.name === job.mutant)!
  const first = seen.get(name)!
  first.set(violation.row, Math.min(job.seed, first.get(violation.row) ?? job.seed))
  if (rows.includes(violation.row)) {
    found.get(name)!.push({ seed: job.seed, row: violation.row, events: violation.event })
  }
})
farm.close()

const alive: string[] = []
const kills = new Map<string, Kill>(
  values.discover ? [...recorded].filter(([name]) => all.some(each => each.name === name)) : [],
)
for (const { name, rows, depth } of chosen) {
  const killed = found.get(name)!.sort((a, b) => a.seed - b.seed)
  const [first] = killed
  if (first === undefined) alive.push(name)
  else {
    const seeds = killed.slice(0, KILLS).map(each => each.seed)
    const named = Object.fromEntries([...seen.get(name)!].sort(([, a], [, b]) => a - b))
    kills.set(name, {
      ...(depth === undefined ? {} : { depth }),
      row: first.row,
      seeds,
      events: first.events,
      rows: named,
    })
  }
  const by = first === undefined ? `LIVES (expected ${rows.join(', ')})` : `${first.row} in seed ${first.seed}`
  const also = [...seen.get(name)!].filter(([row]) => row !== first?.row).map(([row, seed]) => `${row} (${seed})`)
  console.log(`${name}: ${[by, ...also].join(', ')}`)
}
if (values.discover) writeKills(new Map(all.flatMap(({ name }) => (kills.has(name) ? [[name, kills.get(name)!]] : []))))
const firsts = [...found.values()]
  .filter(each => each.length > 0)
  .map(each => each[0]!.seed)
  .sort((a, b) => a - b)
console.log(
  `\n${chosen.length - alive.length} of ${chosen.length} mutants are caught; median first seed ${firsts[Math.floor(firsts.length / 2)]}`,
)
process.exitCode = alive.length === 0 ? 0 : 1
