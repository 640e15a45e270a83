/**
 * How long the ensemble takes to answer a rate limiter. A stall of this process is no silence of the ensemble.
 * - Timeouts count only the time in which the event loop turns. A timer that ticks during each wait measures it.
 * - The time allowed for a write follows the mean and the deviation of recent writes, as TCP's retransmission timeout.
 */
import type { ClientClock } from '../../platform/clock.ts'

const TICK_MS_MAX = 50
/** The time allowed for the first write. */
export const FIRST_WRITE_MS = 25
/** A slower first write may have met a stall. */
const FIRST_SAMPLE_MS_MAX = 100

export class AnswerTimes {
  readonly #clock: ClientClock
  readonly #tickMs: number
  #waits = 0
  #stopTicking: (() => void) | undefined
  /** The last tick, by the monotonic clock and by `now`. */
  #tickAt = 0
  #ranMs = 0
  #answeredAt = 0
  /** When a slow write was last answered, by the monotonic clock. */
  #slowAt = Number.NEGATIVE_INFINITY
  #isFirst = true
  #wasSlow = false
  #meanMs = FIRST_WRITE_MS / 5
  #deviationMs = FIRST_WRITE_MS / 5

  /** @param timeout of the limiter. The event loop turns at least ten times before it ends. */
  constructor(clock: ClientClock, timeout: number) {
    this.#clock = clock
    this.#tickMs = Math.min(TICK_MS_MAX, Math.ceil(timeout / 20))
  }

  /** The time that this process has run while it waited, in ms. */
  now(): number {
    return this.#ranMs + (this.#waits === 0 ? 0 : Math.min(this.#clock.now() - this.#tickAt, 2 * this.#tickMs))
  }

  /** For how long this process has waited without any answer, by `now`. */
  get silentMs(): number {
    return this.#waits === 0 ? 0 : this.now() - this.#answeredAt
  }

  /** The time within which nearly all writes are answered. */
  get writeMs(): number {
    return Math.ceil(this.#meanMs + Math.max(this.#meanMs / 4, 4 * this.#deviationMs))
  }

  /** Begins a wait for the ensemble. Returns the function that ends it. */
  begin(): () => void {
    if (this.#waits === 0) {
      this.#tick()
      this.answered()
    }
    this.#waits += 1
    return () => {
      if (this.#waits === 1) {
        this.#ranMs = this.now()
        this.#stopTicking?.()
        // A cancelled timer still has the context of its request.
        this.#stopTicking = undefined
      }
      this.#waits -= 1
    }
  }

  answered(): void {
    this.#answeredAt = this.now()
  }

  /** Takes note of a write that was just answered. One election or stall changes nothing, however many it delays. */
  wrote(sentAt: number): void {
    const ms = this.#clock.now() - sentAt
    if (this.#isFirst && ms > this.writeMs) {
      this.#meanMs = Math.min(ms, FIRST_SAMPLE_MS_MAX)
      this.#deviationMs = this.#meanMs / 4
    }
    this.#isFirst = false
    const isSlow = ms > 2 * this.writeMs
    if (isSlow && sentAt < this.#slowAt) return
    const isOutlier = isSlow && !this.#wasSlow
    this.#wasSlow = isSlow
    if (isSlow) this.#slowAt = this.#clock.now()
    if (isOutlier) return
    const error = Math.min(ms, 2 * this.writeMs) - this.#meanMs
    this.#meanMs += error / 8
    this.#deviationMs += (Math.abs(error) - this.#deviationMs) / 4
  }

  /** Calls back when `now` has reached `deadline()`, which may move ahead. Returns a function that cancels it. */
  at(deadline: () => number, callback: () => void): () => void {
    const check = (): void => {
      const leftMs = deadline() - this.now()
      if (leftMs < 0.5) callback()
      else cancel = this.#clock.schedule(leftMs, check)
    }
    let cancel = this.#clock.schedule(deadline() - this.now(), check)
    return () => cancel()
  }

  #tick(): void {
    this.#ranMs = this.now()
    this.#tickAt = this.#clock.now()
    this.#stopTicking = this.#clock.schedule(this.#tickMs, () => this.#tick())
  }
}
