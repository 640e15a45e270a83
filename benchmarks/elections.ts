/**
 * Reports the elections that no question caused on purpose, as when a saturated leader answers too late.
 * An election ends the connections of a load. So it lowers the figure of that step, or makes the step fail.
 */
import type { Ensemble } from './ensembles/ensemble.ts'

type Watched = Pick<Ensemble, 'epoch'>
/** By their names. */
type Ensembles = ReadonlyMap<string, Watched>

const ATTEMPTS_MAX = 3

/** A step has failed, and there was an election since it began. */
class FailedInElection extends Error {}

export class Elections {
  /** Gets one sentence for each election. */
  readonly report: (line: string) => void
  readonly #epochs = new WeakMap<Watched, number>()
  #step = 'the start'
  #count = 0

  constructor(report: (line: string) => void) {
    this.report = report
  }

  /**
   * Runs a step, and reports the elections in it. Steps may be nested: an election belongs to the innermost.
   * @param step its name; undefined for that of the step around it
   */
  async during<T>(step: string | undefined, ensembles: Ensembles, work: () => Promise<T>): Promise<T> {
    await this.#compare(ensembles)
    const outer = this.#step
    this.#step = step ?? outer
    try {
      const result = await work().catch(async error => {
        // Without a leader the first error says more than the second.
        const elected = await this.#compare(ensembles).catch(() => false)
        throw elected ? new FailedInElection(String(error), { cause: error }) : error
      })
      await this.#compare(ensembles)
      return result
    } finally {
      this.#step = outer
    }
  }

  /** As `during`, but a failure in an election is reported too, and resolves with undefined. */
  async unlessFailed<T>(step: string, ensembles: Ensembles, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.during(step, ensembles, work)
    } catch (error) {
      if (!(error instanceof FailedInElection)) throw error
      this.report(`"${step}" has no figures, because it failed in an election: ${error.message}`)
      return undefined
    }
  }

  /** As `during`, but repeats the step until it has no election. Rejects after three attempts. */
  async repeating<T>(step: string, ensembles: Ensembles, work: () => Promise<T>): Promise<T> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const before = this.#count
      const result = await this.unlessFailed(step, ensembles, work)
      if (this.#count === before) return result as T
    }
    throw new Error(`"${step}" had an election in each of ${ATTEMPTS_MAX} attempts`)
  }

  /** Runs work that ends a leader on purpose. Only an election before it is reported. */
  async caused<T>(name: string, ensemble: Watched, work: () => Promise<T>): Promise<T> {
    await this.#compare(new Map([[name, ensemble]]))
    this.#epochs.delete(ensemble)
    const result = await work()
    this.#epochs.set(ensemble, await ensemble.epoch())
    return result
  }

  /** Whether there was an election since the last comparison. */
  async #compare(ensembles: Ensembles): Promise<boolean> {
    const count = this.#count
    for (const [name, ensemble] of ensembles) {
      const epoch = await ensemble.epoch()
      const before = this.#epochs.get(ensemble) ?? epoch
      this.#epochs.set(ensemble, epoch)
      if (epoch === before) continue
      this.#count++
      this.report(`${name} had an election during "${this.#step}" (epoch ${before} to ${epoch})`)
    }
    return this.#count > count
  }
}
