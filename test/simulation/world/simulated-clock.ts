/**
 * The clocks of one simulated peer, derived from the world's time.
 * - The monotonic clock may run at another rate, but never goes back.
 * - The wall clock may show any time, or be frozen.
 * - Timers may be coarse, but never go off early.
 */
import type { Now } from '../../../lib/core/input.ts'

export class SimulatedClock {
  /** Wall clock minus the world's time; faults move it. */
  wallOffsetMs = 1_700_000_000_000
  /** The time that the wall clock shows while it is frozen. */
  wallStandsAt: number | undefined
  /** Timers go off only at whole multiples of this, so those of all peers coincide. */
  timersEveryMs = 0
  #offset: number
  #rate = 1
  /** When the clock began to run at this rate. */
  #since = 0

  constructor(offsetMs: number) {
    this.#offset = offsetMs
  }

  get rate(): number {
    return this.#rate
  }

  /** Sets the rate from this moment of the world on. */
  setRate(rate: number, at: number): void {
    this.#offset = this.monotonic(at)
    this.#since = at
    this.#rate = rate
  }

  monotonic(at: number): number {
    return Math.floor((at - this.#since) * this.#rate) + this.#offset
  }

  now(at: number): Now {
    return { monotonic: this.monotonic(at), wall: this.wallStandsAt ?? Math.floor(at) + this.wallOffsetMs }
  }

  /** The world's time until a timer of this clock goes off. */
  msUntil(monotonic: number, at: number): number {
    const left = Math.max(0, (monotonic - this.#offset) / this.#rate - (at - this.#since))
    if (this.timersEveryMs === 0) return left
    return Math.ceil((at + left) / this.timersEveryMs) * this.timersEveryMs - at
  }
}
