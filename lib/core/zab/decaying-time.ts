/** A length of time that halves every HALF_LIFE_TICKS, so that old trouble is forgotten without a timer. */

/** Half a minute with the default tick. */
const HALF_LIFE_TICKS = 15

export class DecayingTime {
  readonly #halfLifeMs: number
  #ms = 0
  #setAt = 0

  constructor(tickMs: number) {
    this.#halfLifeMs = HALF_LIFE_TICKS * tickMs
  }

  /** Whole milliseconds. */
  at(now: number): number {
    return this.#ms === 0 ? 0 : Math.floor(this.#ms * 0.5 ** ((now - this.#setAt) / this.#halfLifeMs))
  }

  set(ms: number, now: number): void {
    this.#ms = ms
    this.#setAt = now
  }
}
