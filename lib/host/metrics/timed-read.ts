/**
 * Reads from a source that may hang, such as a disk or another thread. Metrics are needed most when something hangs.
 *
 * - At most one read is in flight. Concurrent callers share its result.
 * - A caller that times out leaves no state behind.
 */
import type { Clock } from '../../platform/clock.ts'
import { waitFor } from '../../platform/waits.ts'

export class TimedRead<T> {
  readonly #clock: Pick<Clock, 'schedule'>
  readonly #waitMs: number
  readonly #fetch: () => Promise<T>
  readonly #waiting = new Set<(result: T | undefined) => void>()
  #inFlight = false

  /** @param fetch must not reject. */
  constructor(clock: Pick<Clock, 'schedule'>, waitMs: number, fetch: () => Promise<T>) {
    this.#clock = clock
    this.#waitMs = waitMs
    this.#fetch = fetch
  }

  /** Resolves with undefined on timeout. */
  read(): Promise<T | undefined> {
    const timedOut = (): T | undefined => undefined
    return waitFor(this.#clock, { ms: this.#waitMs }, timedOut, resolve => {
      this.#waiting.add(resolve)
      if (!this.#inFlight) this.#start()
      return () => this.#waiting.delete(resolve)
    })
  }

  #start(): void {
    this.#inFlight = true
    void this.#fetch().then(result => {
      this.#inFlight = false
      for (const waiting of this.#waiting) waiting(result)
    })
  }
}
