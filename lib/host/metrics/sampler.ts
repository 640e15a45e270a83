/**
 * Decides which events are timed. Reading the clock for each request would cost more than all counting.
 *
 * - The first events after each `refill` are timed. Of the others one in STRIDE is, and stands for STRIDE events.
 * - So the weights add up to the number of events, less than STRIDE short.
 */

export const REFILL_MS = 100
/** A prime, so that the same place of a batch is not chosen each time. */
export const STRIDE = 127

export class Sampler {
  readonly #exact: number
  #left: number
  #gap = STRIDE

  /** @param exact so many events are timed after each refill. */
  constructor(exact: number) {
    this.#exact = exact
    this.#left = exact
  }

  refill(): void {
    this.#left = this.#exact
  }

  /** Counts an event. Returns its weight, or 0 if it is not to be timed. */
  take(): number {
    if (this.#left > 0) {
      this.#left--
      return 1
    }
    if (--this.#gap > 0) return 0
    this.#gap = STRIDE
    return STRIDE
  }
}
