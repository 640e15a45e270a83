/**
 * Looks for the smallest run that violates the same row: fewer faults (ddmin), then a smaller scenario, then other
 * random draws.
 * - The best run so far violates the row. It has no more faults than any before it, and no more events than the first.
 * - Of runs tried in parallel, the first in order counts. So the number of processes matters only when time is short.
 * Source: Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input".
 */
import type { HostScenario } from '../host/host-scenario.ts'
import type { RecipeScenario } from '../recipes/recipe-scenario.ts'
import type { Scenario } from '../scenario.ts'
import { type Job, type JobResult, scenarioOfJob } from './job.ts'
import { smaller, smallerOfHosts } from './smaller.ts'

type AnyScenario = Scenario | HostScenario | RecipeScenario

/** Runs jobs until `done` returns true (Farm.run). */
export type RunJobs = (jobs: Iterator<Job, unknown>, done: (result: JobResult) => unknown) => Promise<void>

export interface Shrunk {
  readonly before: JobResult
  readonly after: JobResult
}

/** How many other random draws of networks and disks are tried for the same faults. */
const LUCK = 4
/** A run without a violation is given up after this many times the events of the best one, or those of the first. */
const EVENTS_FACTOR = 1.2

/** @returns undefined if the job violates nothing. */
export async function shrink(job: Job, runJobs: RunJobs, limitMs: number): Promise<Shrunk | undefined> {
  const results: JobResult[] = []
  await runJobs([job].values(), result => results.push(result))
  const before = results[0]!
  if (before.violation === undefined) return undefined
  return { before, after: await new Shrinker(before, runJobs, performance.now() + limitMs).shrink() }
}

class Shrinker {
  readonly #runJobs: RunJobs
  readonly #deadline: number
  readonly #eventsMax: number
  #best: JobResult

  constructor(first: JobResult, runJobs: RunJobs, deadline: number) {
    this.#best = first
    this.#eventsMax = first.events
    this.#runJobs = runJobs
    this.#deadline = deadline
  }

  async shrink(): Promise<JobResult> {
    // Stores the scenario in full, so that it does not change with the meaning of seeds. Faults without an effect are
    // left out.
    const scenario = scenarioOfJob(this.#best.job)
    const same = await this.#try([this.#with(scenario, this.#faults), this.#with(scenario, undefined)])
    if (!same) throw new Error(`seed ${this.#best.job.seed} runs differently with its scenario written out`)
    for (const luck of [0, LUCK]) {
      let size: string
      do {
        size = this.#size
        await this.#fewerFaults(luck)
        await this.#lessOfTheRest()
      } while (this.#size !== size && this.#hasTime)
    }
    return this.#best
  }

  get #faults(): readonly string[] {
    return [...this.#best.caused.keys()]
  }
  get #size(): string {
    return `${this.#best.caused.size} ${this.#best.events}`
  }
  get #hasTime(): boolean {
    return performance.now() < this.#deadline
  }

  /** ddmin: leaves out one of `parts`. If none can go, it splits the faults into more parts. */
  async #fewerFaults(luck: number): Promise<void> {
    if (this.#faults.length > 0 && (await this.#try([this.#with(this.#scenario, [])]))) return
    let parts = 2
    while (this.#faults.length > 0 && this.#hasTime) {
      const faults = this.#faults
      const length = Math.ceil(faults.length / parts)
      if (await this.#try(this.#without(faults, length, luck))) parts = Math.max(parts - 1, 2)
      else if (length === 1) return
      else parts = Math.min(2 * parts, faults.length)
    }
  }

  *#without(faults: readonly string[], length: number, luck: number): Generator<Job> {
    const scenario = this.#scenario
    for (let other = 0; other <= luck; other++)
      for (let start = 0; start < faults.length; start += length)
        yield this.#with(luckier(scenario, other), [...faults.slice(0, start), ...faults.slice(start + length)])
  }

  async #lessOfTheRest(): Promise<void> {
    let again = true
    while (again && this.#hasTime) {
      const { job, virtualMs, events } = this.#best
      const scenario = this.#scenario
      const less =
        job.depth === undefined
          ? smaller(scenario as Scenario, virtualMs)
          : smallerOfHosts(scenario as HostScenario | RecipeScenario, virtualMs)
      again = await this.#try(
        [...less].map(each => this.#with(each, this.#faults)),
        result => result.events < events,
      )
    }
  }

  get #scenario(): AnyScenario {
    return this.#best.job.change as AnyScenario
  }

  #with(scenario: AnyScenario, kept: readonly string[] | undefined): Job {
    const { seed, depth, mutant } = this.#best.job
    const eventsMax = Math.min(Math.ceil(this.#best.events * EVENTS_FACTOR), this.#eventsMax)
    return { seed, depth, mutant, change: { ...scenario, kept }, eventsMax }
  }

  /** Whether one of these jobs still violates the row. The first in order that does becomes the best. */
  async #try(jobs: Iterable<Job>, isBetter: (result: JobResult) => boolean = () => true): Promise<boolean> {
    const what = gist(this.#best)
    const order: Job[] = []
    const found: JobResult[] = []
    const hasTime = (): boolean => this.#hasTime
    await this.#runJobs(inOrder(), result => {
      const same = gist(result) === what && isBetter(result)
      if (same) found.push(result)
      return same
    })
    const first = order.find(job => found.some(each => each.job === job))
    if (first === undefined) return false
    this.#best = found.find(each => each.job === first)!
    return true

    function* inOrder(): Generator<Job> {
      for (const job of jobs) {
        // Always try one, because the first job fixes the scenario in full.
        if (order.length > 0 && !hasTime()) return
        order.push(job)
        yield job
      }
    }
  }
}

/** Identifies a violation. R1 covers every thrown error, so two of those are the same only if their messages are. */
function gist({ violation }: JobResult): string | undefined {
  return violation?.row === 'R1' ? violation.message.split('\n', 1)[0] : violation?.row
}

/** The same faults, with other random draws for networks and disks. */
function luckier<S extends AnyScenario>(scenario: S, by: number): S {
  if (by === 0) return scenario
  return 'world' in scenario
    ? { ...scenario, world: { ...scenario.world, seed: scenario.world.seed + by } }
    : { ...scenario, seed: scenario.seed + by }
}
