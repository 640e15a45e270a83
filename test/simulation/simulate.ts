/**
 * Runs seeds on all cores and reports violations. The first one is shrunk and saved in regressions/, where every
 * campaign begins.
 * test/simulation/README.md explains all options. The common ones:
 *   npm run simulate -- --seeds 500             seeds 1 to 500
 *   npm run simulate -- --seed 17 --trace       one seed, every input and effect on a line
 *   npm run simulate -- --replay FILE --trace   a saved run again
 *   npm run simulate -- --depth fleet           fleets as users deploy them (fleet/store/)
 *   npm run simulate -- --budget                the whole campaign (budget.ts)
 */
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { CPU_MINUTES, CPU_MINUTES_MAX, FLEET_SHARE, freshSeed, shortOf, type Totals } from './campaign/budget.ts'
import { Campaign } from './campaign/campaign.ts'
import { coveredFaults } from './campaign/coverage.ts'
import { Farm } from './campaign/farm.ts'
import { commandOf, type Job, type JobResult, runJob } from './campaign/job.ts'
import { jobOf, readRegression, regressionFiles, saveRegression } from './campaign/regression.ts'
import { seek } from './campaign/seek.ts'
import { shrink } from './campaign/shrink.ts'
import { eventNames } from './fleet/store/random-story.ts'
import { channelKinds, clientFaultKinds, hostFaultKinds, hostModes } from './host/host-scenario.ts'
import { memberFaultKinds } from './members/member-faults.ts'
import { MEMBERS } from './members/member-scenario.ts'
import type { Depth } from './outcome.ts'
import { recipeFaultKinds } from './recipes/recipe-scenario.ts'
import { separateTrials } from './recipes/trials/trials.ts'
import { modes } from './scenario.ts'

/** Of an ordinary campaign, every 20th seed also runs with hosts, and every fourth with recipes. */
const ALSO_EVERY = { host: 20, recipes: 4 } as const
/** Every so many seeds also run with one of the recipes that no seed draws, each in turn. */
const SEPARATE_EVERY = 20
/** Every so many seeds also run over each channel, with hosts and with recipes. */
const CHANNELS_EVERY = 200
/** Every so many seeds also run with changing members. */
const MEMBERS_EVERY = 2
const NEAR_ENDS_EVERY = 20
/** Time to shrink the first violation of each depth. */
const SHRINK_MS = 60_000

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '100' },
    from: { type: 'string' },
    minutes: { type: 'string' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    seed: { type: 'string' },
    replay: { type: 'string' },
    depth: { type: 'string', default: 'both' },
    mutant: { type: 'string' },
    seek: { type: 'string' },
    recipe: { type: 'string' },
    channel: { type: 'string' },
    trace: { type: 'boolean', default: false },
    shrink: { type: 'boolean', default: false },
    coverage: { type: 'boolean', default: false },
    budget: { type: 'boolean', default: false },
    [MEMBERS]: { type: 'boolean', default: false },
    twice: { type: 'boolean', default: false },
    ...Object.fromEntries(
      Object.keys({ ...modes, ...hostModes }).map(name => [name, { type: 'boolean' as const, default: false }]),
    ),
  },
})
const given = (names: object) => Object.keys(names).find(name => (values as Record<string, unknown>)[name] === true)
const hostMode = given(hostModes)
const mode = values[MEMBERS] ? MEMBERS : given(modes)
const { mutant, seek: sought, recipe } = values
const depth =
  hostMode !== undefined ? 'host' : recipe !== undefined ? 'recipes' : sought !== undefined ? 'core' : values.depth
const channel = channelKinds.find(each => each === values.channel)
if (values.channel !== undefined && (channel === undefined || (depth !== 'host' && depth !== 'recipes')))
  throw new Error(`--channel is ${channelKinds.join(' or ')}, and needs --depth host or --depth recipes`)
const campaign = new Campaign(coveredFaults)
const deep = {
  host: new Campaign(hostFaultKinds, 'host'),
  recipes: new Campaign([...recipeFaultKinds, ...clientFaultKinds], 'recipes'),
  fleet: new Campaign(eventNames, 'fleet'),
}
const changing = new Campaign([...memberFaultKinds, ...coveredFaults], MEMBERS)
const campaigns = [campaign, changing, deep.host, deep.recipes, deep.fleet]
let reported = 0
const add = (result: JobResult) => {
  const { depth, mode } = result.job
  ;(mode === MEMBERS ? changing : depth === undefined ? campaign : deep[depth]).add(result)
  if (values.budget && spentMinutes() >= reported + 5) tellProgress()
}
// Throws for an unknown cell before any run begins.
if (sought !== undefined) seek(sought)
const farm = new Farm(Number(values.jobs))

const one =
  values.replay !== undefined
    ? jobOf(resolve(values.replay))
    : values.seed !== undefined
      ? jobFor(Number(values.seed), depth === 'host' || depth === 'recipes' || depth === 'fleet' ? depth : undefined)
      : undefined
if (one === undefined) {
  // The second time, other processes run the seeds.
  for (let times = values.twice ? 2 : 1; times > 0; times--) await farm.run(jobs(), add)
} else if (!values.shrink) {
  const result = await runJob(one, values.trace ? line => console.log(line) : undefined)
  add(result)
  if (one.file !== undefined) compare(one.file, result)
  console.log(`trace hash ${result.traceHash}`)
}

for (const each of campaigns) if (each.runs > 0) console.log(each.report())
if (values.coverage) console.log(campaign.coverageReport())
const lacking = [
  ...(values.budget ? shortOf(totals()) : []),
  ...(values.budget || values.coverage ? campaign.emptyCells.map(each => `nothing has hit: ${each}`) : []),
]
for (const each of lacking) console.log(each)
if (values.budget)
  console.log(
    `${spentMinutes().toFixed(1)} minutes of processor time, ${fleetMinutes().toFixed(1)} of them for deployed fleets`,
  )
const broken = campaigns.flatMap(({ firstBroken }) => firstBroken?.job ?? [])
for (const job of one === undefined ? broken : values.shrink ? [one] : []) await reduce(job)
farm.close()
process.exitCode = campaigns.some(each => each.failed) || lacking.length > 0 ? 1 : 0

/** Totals of all depths. A seed that ran at several counts once. */
function totals(): Totals {
  const all = campaigns.filter(each => each !== deep.fleet).map(each => each.totals)
  const sum = (what: 'events' | 'faults'): number => all.reduce((before, each) => before + each[what], 0)
  return {
    seeds: campaign.runs,
    'seeds with recipes': deep.recipes.runs,
    'seeds with changing members': changing.runs,
    events: sum('events'),
    faults: sum('faults'),
  }
}

/** Processor time of all workers together. */
function spentMinutes(): number {
  return campaigns.reduce((sum, each) => sum + each.cpuMs, 0) / 60_000
}

function fleetMinutes(): number {
  return deep.fleet.cpuMs / 60_000
}

/** Reports progress, because a campaign takes long. */
function tellProgress(): void {
  reported = Math.floor(spentMinutes())
  const { seeds, events, faults } = totals()
  const empty = campaign.emptyCells.length
  console.log(
    `${reported} min: ${seeds} seeds, ${deep.fleet.runs} fleets, ${events} events, ${faults} faults, ${empty} cells empty`,
  )
}

/** Whether another seed is to be run. */
function goesOn(ran: number, endsAt: number | undefined): boolean {
  const isShort = () => shortOf(totals()).length + campaign.emptyCells.length > 0
  if (values.budget) return spentMinutes() < (isShort() ? CPU_MINUTES_MAX : CPU_MINUTES)
  return endsAt === undefined ? ran < Number(values.seeds) : performance.now() < endsAt
}

function jobFor(seed: number, depth: Depth): Job {
  if (depth === undefined) return { seed, mode, sought, mutant }
  return { seed, mode: depth === 'host' ? hostMode : recipe, channel, mutant, depth }
}

/** The saved regressions come first. */
function* jobs(): Generator<Job> {
  const isOrdinary = [mode, hostMode, recipe, channel, mutant, sought].every(each => each === undefined)
  if (isOrdinary)
    for (const job of regressionFiles().map(jobOf)) if (depth === 'both' || depth === (job.depth ?? 'core')) yield job
  const first = Number(values.from ?? (values.budget ? freshSeed() : 1))
  if (values.budget) console.log(`the campaign runs again with --budget --from ${first}`)
  const endsAt = values.minutes === undefined ? undefined : performance.now() + Number(values.minutes) * 60_000
  let fleetSeed = first
  for (let seed = first; goesOn(seed - first, endsAt); seed++) {
    while (values.budget && fleetMinutes() < FLEET_SHARE * Math.min(spentMinutes(), CPU_MINUTES))
      yield jobFor(fleetSeed++, 'fleet')
    if (depth === 'fleet') yield jobFor(seed, depth)
    const lacking = values.budget && shortOf(totals()).length === 0 ? campaign.emptyCells : []
    // Looks for the cells that are still empty, in turn.
    if (lacking.length > 0) yield { seed, sought: lacking[seed % lacking.length] }
    else if (depth === 'core' || depth === 'both') yield jobFor(seed, undefined)
    if (isOrdinary && depth === 'both' && seed % MEMBERS_EVERY === 0) yield { seed, mode: MEMBERS }
    if (isOrdinary && depth === 'both' && seed % NEAR_ENDS_EVERY === 1) yield { seed, mode: 'near-ends' }
    if (isOrdinary && (depth === 'both' || depth === 'recipes') && seed % SEPARATE_EVERY === 0) {
      const names = Object.keys(separateTrials)
      yield { seed, depth: 'recipes', mode: names[(seed / SEPARATE_EVERY) % names.length] }
    }
    for (const each of ['host', 'recipes'] as const) {
      const also = depth === 'both' && mode === undefined && mutant === undefined && seed % ALSO_EVERY[each] === 0
      if (depth === each || also) yield jobFor(seed, each)
      if (also && seed % CHANNELS_EVERY === 0) for (const channel of channelKinds) yield { seed, depth: each, channel }
    }
  }
}

async function reduce(job: Job): Promise<void> {
  // A story of a fleet has only a few events.
  if (job.depth === 'fleet') return
  const shrunk = await shrink(job, (jobs, done) => farm.run(jobs, done), SHRINK_MS)
  if (shrunk === undefined) return console.log(`\nnothing to shrink: ${commandOf(job)} violates nothing`)
  const { before, after } = shrunk
  const { row, message } = after.violation!
  console.log(
    `\nshrunk from ${before.caused.size} faults and ${before.events} events to ${after.caused.size} and ${after.events}: ${row}: ${message}`,
  )
  for (const [name, what] of after.caused) console.log(`  ${name}: ${what}`)
  if (mutant === undefined && job.file === undefined) console.log(`  ${commandOf(jobOf(saveRegression(shrunk)))}`)
}

/** Reports faults of a saved run whose effect has changed. Such a file may no longer test what it was saved for. */
function compare(file: string, { caused }: JobResult): void {
  for (const [name, what] of Object.entries(readRegression(file).faults ?? {}))
    if (caused.get(name) !== what) console.log(`${name} was: ${what}; now ${caused.get(name) ?? 'nothing'}`)
}
