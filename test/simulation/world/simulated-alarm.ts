/**
 * The alarm of a simulated peer, by the peer's own clock.
 * - Setting it replaces the time set before.
 * - It goes off late, never early.
 */
import type { SimulatedClock } from './simulated-clock.ts'

interface AlarmHost {
  /** The time of the world. */
  now(): number
  /** Runs a little after the delay, unless the peer goes down first. */
  after(delayMs: number, run: () => void): void
  ring(): void
}

export class SimulatedAlarm {
  readonly #clock: SimulatedClock
  readonly #host: AlarmHost
  #at = Number.POSITIVE_INFINITY
  /** Counts how often it was set. */
  #times = 0

  constructor(clock: SimulatedClock, host: AlarmHost) {
    this.#clock = clock
    this.#host = host
  }

  /** The alarm is due, and has not been delivered to the peer. */
  get isLate(): boolean {
    return this.#clock.now(this.#host.now()).monotonic >= this.#at
  }

  set(at: number): void {
    this.#at = at
    this.#times += 1
    const times = this.#times
    this.#host.after(this.#clock.msUntil(at, this.#host.now()), () => {
      if (times !== this.#times) return
      this.#at = Number.POSITIVE_INFINITY
      this.#host.ring()
    })
  }

  /** Call this when the clock's rate has changed. */
  setAgain(): void {
    if (this.#at !== Number.POSITIVE_INFINITY) this.set(this.#at)
  }

  /** The peer restarts: an alarm from before the restart does not wake it. */
  forget(): void {
    this.#at = Number.POSITIVE_INFINITY
  }
}
