/** Finds the longest time in which a call was due, and no call of any member succeeded. It is exact to about 1 ms. */

export interface Gap {
  /** Its beginning, after the start of the measurement. */
  readonly atMs: number
  readonly ms: number
}

/** Members report out of order, so at least this many milliseconds with an answer wait to be sorted. */
const UNSORTED_MS = 50_000

export class Gaps {
  readonly #spacingMs: number
  /** For each millisecond with an answer, the longest latency. */
  readonly #answers = new Map<number, number>()
  #last = 0
  #longest: Gap = { atMs: 0, ms: 0 }

  /** @param spacingMs the longest time that the schedule itself leaves between two calls */
  constructor(spacingMs: number) {
    this.#spacingMs = spacingMs
  }

  add(atMs: number, latencyMs: number): void {
    const at = Math.round(atMs)
    this.#answers.set(at, Math.max(latencyMs, this.#answers.get(at) ?? 0))
    if (this.#answers.size >= 2 * UNSORTED_MS) this.#takeOldest(UNSORTED_MS)
  }

  /** For the end of the measurement. A gap may last until then. */
  longest(endMs: number): Gap {
    this.add(endMs, 0)
    this.#takeOldest(this.#answers.size)
    return this.#longest
  }

  #takeOldest(count: number): void {
    for (const at of Float64Array.from(this.#answers.keys()).sort().subarray(0, count)) {
      const silentMs = at - this.#last
      const ms = Math.max(silentMs - this.#spacingMs, Math.min(silentMs, this.#answers.get(at)!))
      if (ms > this.#longest.ms) this.#longest = { atMs: at - ms, ms }
      this.#last = Math.max(this.#last, at)
      this.#answers.delete(at)
    }
  }
}
