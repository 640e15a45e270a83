/**
 * Which faults a run has, and when they come.
 * - Each fault has a name, such as `fault 12`, and draws all its random numbers from a stream of that name: the time
 *   since the previous fault, its kind, target and duration.
 * - Leaving a fault out changes neither the other faults nor their times.
 * shrink.ts leaves out those that a violation does not need.
 */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'

export interface ScheduledWorld {
  after(delayMs: number, run: () => void): void
  note(text: string): void
}

export class Schedule {
  /** The effect of each fault that had one, by name. */
  readonly caused = new Map<string, string>()
  readonly #seed: number
  readonly #kept: ReadonlySet<string> | undefined
  readonly #world: ScheduledWorld
  /** The name of the last fault whose time has come, whether it is kept or not. */
  #reached = 'the beginning'

  /** @param kept names of the faults that take place. All of them when undefined. */
  constructor(seed: number, kept: readonly string[] | undefined, world: ScheduledWorld) {
    this.#seed = seed
    this.#kept = kept === undefined ? undefined : new Set(kept)
    this.#world = world
  }

  /**
   * Causes faults named `family 1`, `family 2` and so on while `isActive`, `meanMs` apart on average. `cause` returns
   * what the fault did, or undefined if nothing.
   */
  series(
    family: string,
    meanMs: number,
    isActive: () => boolean,
    cause: (random: SeededRandom) => string | undefined,
  ): void {
    const next = (number: number): void => {
      const name = `${family} ${number}`
      const random = new SeededRandom(this.#seed, name)
      this.#world.after(random.waiting(meanMs), () => {
        if (!isActive()) return
        this.#reached = name
        if (this.isKept(name)) this.#cause(name, () => cause(random))
        next(number + 1)
      })
    }
    next(1)
  }

  /** The stream of a fault that waits for its moment. Undefined when the fault is left out. */
  stream(name: string): SeededRandom | undefined {
    return this.isKept(name) ? new SeededRandom(this.#seed, name) : undefined
  }

  record(name: string, what: string | undefined): void {
    if (what === undefined) return
    this.caused.set(name, what)
    this.#world.note(`${name}: ${what}`)
  }

  /**
   * The stream for a consequence of faults, such as the restart of a peer. It does not depend on which faults are left
   * out.
   */
  aftermath(what: string): SeededRandom {
    return new SeededRandom(this.#seed, `${what} after ${this.#reached}`)
  }

  #cause(name: string, cause: () => string | undefined): void {
    let what: string | undefined = 'was the last'
    try {
      what = cause()
    } finally {
      this.record(name, what)
    }
  }

  isKept(name: string): boolean {
    return this.#kept?.has(name) ?? true
  }
}
