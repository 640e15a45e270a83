/** One run and its result as plain data, which can be sent to another process or kept in a file. */
import { relative } from 'node:path'
import { runSeed } from '../fleet/store/random/run-seed.ts'
import { hostRun } from '../host/host-run.ts'
import {
  type ChannelKind,
  type HostScenario,
  type HostScenarioChange,
  hostModes,
  hostScenarioOf,
  asBefore as hostsAsBefore,
} from '../host/host-scenario.ts'
import { hostMutants } from '../host/mutants/host-mutants.ts'
import { changingMembersOf, MEMBERS } from '../members/member-scenario.ts'
import { mutants } from '../mutants/mutants.ts'
import type { Depth, Outcome } from '../outcome.ts'
import { recipeMutants } from '../recipes/recipe-mutants.ts'
import { recipeRun } from '../recipes/recipe-run.ts'
import {
  type RecipeScenario,
  type RecipeScenarioChange,
  recipeScenarioOf,
  asBefore as recipesAsBefore,
} from '../recipes/recipe-scenario.ts'
import { run } from '../run.ts'
import { asBefore, changeScenario, modes, type Scenario, type ScenarioChange, scenarioOf } from '../scenario.ts'
import { withEarlyCommits } from './early-commits.ts'
import { seek } from './seek.ts'

export interface Job {
  readonly seed: number
  readonly depth?: Depth
  /**
   * The name of a scenario in scenario.ts or host/host-scenario.ts, for a run with one purpose. Or that of a recipe.
   */
  readonly mode?: string | undefined
  /** How the applications reach the peers, with hosts or recipes. */
  readonly channel?: ChannelKind | undefined
  /** The cell of coverage.ts that the run looks for (seek.ts). */
  readonly sought?: string | undefined
  /** The name of a mutant. */
  readonly mutant?: string | undefined
  /** Changes to the scenario of seed and mode, such as fewer faults or clients. */
  readonly change?: ScenarioChange | HostScenarioChange | RecipeScenarioChange | undefined
  /** The run is given up after this many events. */
  readonly eventsMax?: number | undefined
  /** The file of regressions/ that the job came from (regression.ts). */
  readonly file?: string | undefined
}

export interface JobResult extends Outcome {
  readonly job: Job
  /** Only for runs of the core alone (coverage.ts). */
  readonly coverage?: ReadonlyMap<string, number>
  readonly earlyCommits?: number
  /** Processor time of the process that ran the job. */
  readonly cpuMs?: number
}

export function runJob(job: Job, trace?: (line: string) => void): Promise<JobResult> {
  return withEarlyCommits(() => runAtDepth(job, trace))
}

async function runAtDepth(job: Job, trace?: (line: string) => void): Promise<JobResult> {
  const { seed, eventsMax } = job
  if (job.depth === 'fleet') return { job, ...(await runSeed(seed, trace)) }
  const given = { eventsMax, ...(trace === undefined ? {} : { trace }) }
  const { seed: _, ...result } =
    job.depth === 'host'
      ? await hostRun(seed, { ...given, mutant: hostMutant(job), scenario: hostChangeOf(job) })
      : job.depth === 'recipes'
        ? await recipeRun(seed, { ...given, mutant: recipeMutant(job), scenario: recipeChangeOf(job) })
        : run(seed, { ...given, mutant: coreMutant(job), scenario: coreChangeOf(job) })
  return { job, ...result }
}

/** The command that repeats the run. */
export function commandOf({ seed, depth, mode, channel, sought, mutant, file }: Job): string {
  const start = 'npm run simulate --'
  if (file !== undefined) return `${start} --replay ${relative('', file)} --trace`
  const of = [
    depth && `--depth ${depth}`,
    mode && (depth === 'recipes' ? `--recipe ${mode}` : `--${mode}`),
    channel && `--channel ${channel}`,
    sought && `--seek '${sought}'`,
    mutant && `--mutant '${mutant}'`,
  ].filter(Boolean)
  return [start, `--seed ${seed}`, ...of, '--trace'].join(' ')
}

/** The scenario in full. After this, the seed decides only the random draws. */
export function scenarioOfJob(job: Job): Scenario | HostScenario | RecipeScenario {
  if (job.depth === 'recipes') return recipeScenarioOf(job.seed, recipeChangeOf(job))
  return job.depth === 'host'
    ? hostScenarioOf(job.seed, hostChangeOf(job))
    : changeScenario(scenarioOf(job.seed), coreChangeOf(job))
}

function coreChangeOf(job: Job): ScenarioChange {
  const mode = job.sought !== undefined ? seek(job.sought) : modeOf(job)
  const change = job.change as ScenarioChange | undefined
  return { ...mode, ...change, world: { ...mode?.world, ...change?.world } }
}

function modeOf(job: Job): ScenarioChange | undefined {
  if (job.mode === MEMBERS) return changingMembersOf(job.seed)
  if (job.mode !== undefined) return modes[job.mode]
  const mutant = coreMutant(job)
  return mutant && { ...asBefore, ...mutant.scenario }
}

function hostChangeOf(job: Job): HostScenarioChange {
  const mutant = hostMutant(job)
  const mode = job.mode === undefined ? mutant?.scenario : hostModes[job.mode]
  return { ...(mutant && hostsAsBefore), ...mode, ...channelOf(job), ...(job.change as HostScenarioChange | undefined) }
}

function recipeChangeOf(job: Job): RecipeScenarioChange {
  const mutant = recipeMutant(job)
  const mode = job.mode === undefined ? mutant?.scenario : { recipes: [job.mode] }
  return {
    ...(mutant && recipesAsBefore),
    ...mode,
    ...channelOf(job),
    ...(job.change as RecipeScenarioChange | undefined),
  }
}

const channelOf = ({ channel }: Job) => channel && { channel }
const coreMutant = ({ mutant }: Job) => named(mutants, mutant)
const hostMutant = ({ mutant }: Job) => named(hostMutants, mutant)
const recipeMutant = ({ mutant }: Job) => named(recipeMutants, mutant)

function named<T extends { readonly name: string }>(all: readonly T[], name: string | undefined): T | undefined {
  const found = all.find(each => each.name === name)
  if (name !== undefined && found === undefined) throw new Error(`no mutant is called ${name}`)
  return found
}
