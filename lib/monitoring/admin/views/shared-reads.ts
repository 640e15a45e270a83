/** Lets all open pages share a read: while it is in flight, and for a pause after it. */
import type { Clock } from '../../../platform/clock.js'

interface Shared<T> {
  readonly result: Promise<T>
  until: number
}

export class SharedReads<T> {
  readonly #clock: Pick<Clock, 'now'>
  readonly #pauseMs: (tookMs: number) => number
  readonly #reads = new Map<string, Shared<T>>()

  /** @param pauseMs for how long a result is used, from the time that its read took. */
  constructor(clock: Pick<Clock, 'now'>, pauseMs: (tookMs: number) => number) {
    this.#clock = clock
    this.#pauseMs = pauseMs
  }

  get(key: string, read: () => Promise<T>): Promise<T> {
    const began = this.#clock.now()
    for (const [each, { until }] of this.#reads) if (until <= began) this.#reads.delete(each)
    const known = this.#reads.get(key)
    if (known !== undefined) return known.result
    const shared = { result: read(), until: Number.POSITIVE_INFINITY }
    const ended = (): void => {
      const now = this.#clock.now()
      shared.until = now + this.#pauseMs(now - began)
    }
    shared.result.then(ended, ended)
    this.#reads.set(key, shared)
    return shared.result
  }

  /** Drops the results. A read in flight stays shared. */
  forget(): void {
    for (const [key, { until }] of this.#reads) if (until !== Number.POSITIVE_INFINITY) this.#reads.delete(key)
  }
}
