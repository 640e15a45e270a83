/**
 * One client of an application, and what its callers may do.
 * - Nothing that a caller does after the end of its process has an effect: its calls never return.
 * - A call of a recipe fails only with the codes that it may have (K5).
 */
import type { Client } from '../../../lib/client/client.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import type { WaitOptions } from '../../../lib/recipes/index.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { Violation } from '../checkers/violation.ts'

/** A timeout that no run reaches. The client's own one would hide a write that never ends (K5). */
export const PATIENT_MS = 24 * 3_600_000

export interface LifeDependencies {
  readonly name: string
  readonly process: VirtualProcess
  readonly random: SeededRandom
  readonly now: () => number
  /** The client opens another session when one expires. */
  readonly renews: boolean
  /** False when applications should not begin anything new. */
  readonly working: () => boolean
  /** Lengthens each pause. @default 0 */
  readonly restMs?: (() => number) | undefined
}

interface Giving {
  readonly signal: AbortSignal
  /** The world's time, in ms. Infinite before. */
  readonly abortedAt: () => number
  readonly cancel: () => void
}

const LOOK_MS = 50

export class Life {
  readonly name: string
  readonly process: VirtualProcess
  readonly zk: Client
  readonly #dependencies: LifeDependencies
  #ended = false

  constructor(zk: Client, dependencies: LifeDependencies) {
    this.zk = zk
    this.name = dependencies.name
    this.process = dependencies.process
    this.#dependencies = dependencies
    const end = () => this.end()
    zk.state$.subscribe({ next: state => state === 'expired' && end(), complete: end })
  }

  /** Whether a caller may begin something new. */
  get goesOn(): boolean {
    return this.lives && this.#dependencies.working()
  }

  get lives(): boolean {
    return !this.#ended && this.process.alive
  }

  /** Its callers give up, as they do when the client has ended. */
  end(): void {
    this.#ended = true
  }

  pause(ms: number): Promise<void> {
    return new Promise(resolve => void this.process.after(ms + (this.#dependencies.restMs?.() ?? 0), resolve))
  }

  /**
   * Calls a recipe. Resolves with undefined if the client has ended, or after an error of one of `codes`.
   * @param failed gets the error, for callers that need its outcome.
   */
  async call<R>(
    what: string,
    work: () => Promise<R>,
    codes: readonly string[] = [],
    failed?: (error: ZooKeeperError) => void,
  ): Promise<R | undefined> {
    try {
      const result = await work()
      return this.process.alive ? result : await never()
    } catch (error) {
      if (!this.process.alive) return never()
      if (!(error instanceof ZooKeeperError)) throw error
      const ends = this.#dependencies.renews ? ['CLOSED'] : ['CLOSED', 'SESSION_EXPIRED']
      if (![...ends, ...codes].includes(error.code))
        throw new Violation('K5', `${what} of ${this.name} fails with ${error.stack ?? error}`)
      failed?.(error)
      return undefined
    }
  }

  /**
   * Calls a recipe that waits, often with limits. It must be given up in the moment in which its signal aborts.
   * @param enough the signal aborts when this is true: what the recipe waits for may never happen then.
   */
  async wait<R>(
    what: string,
    work: (limits: WaitOptions) => Promise<R>,
    enough: () => boolean = () => false,
  ): Promise<R | undefined> {
    const { random, now } = this.#dependencies
    const timeout = random.withProbability(0.3) ? Math.ceil(random.between(0, 2000)) : undefined
    const { signal, abortedAt, cancel } = this.givingUp(enough)
    const codes = ['ABORTED', ...(timeout === undefined ? [] : ['OPERATION_TIMEOUT'])]
    const result = await this.call(what, () => work({ timeout, signal }), codes)
    cancel()
    if (now() > abortedAt()) throw new Violation('K5', `${what} of ${this.name} goes on after its signal has aborted`)
    return result
  }

  /** A signal that aborts when `enough` is true, and sometimes earlier. */
  givingUp(enough: () => boolean): Giving {
    const { random, now } = this.#dependencies
    const giving = new AbortController()
    const early = random.withProbability(0.2)
    let abortedAt = Number.POSITIVE_INFINITY
    const look = (): void => {
      if (early || enough()) {
        abortedAt = now()
        giving.abort()
      } else cancel = this.process.after(LOOK_MS, look)
    }
    let cancel = this.process.after(early ? random.waiting(300) : LOOK_MS, look)
    return { signal: giving.signal, abortedAt: () => abortedAt, cancel: () => cancel() }
  }
}

function never<R>(): Promise<R> {
  return new Promise(() => undefined)
}
