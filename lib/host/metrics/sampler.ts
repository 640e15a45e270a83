/**
 * Selects the events to time. Reading the clock for each request would cost more than all the counting.
 *
 * - The first events after each `refill` are timed. After those, one in STRIDE is timed, with weight STRIDE.
 * - The sum of the weights is therefore within STRIDE of the number of events.
 */

export const REFILL_MS = 100
/** A prime, so that the sample does not always hit the same position in a batch. */
export const STRIDE = 127

export class Sampler {
  readonly #exact: number
  #left: number
  #gap = STRIDE

  /** @param exact the number of events that are timed after each refill. */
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
