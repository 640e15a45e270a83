/**
 * Exponential back-off for resending the notification. A live link loses no messages, so a resend helps only with a
 * peer that was not ready for the first one.
 * ZooKeeper: fastleader.minNotificationInterval, maxNotificationInterval.
 */
export class Patience {
  readonly #maxMs: number
  #waitMs: number
  #at: number

  constructor(minMs: number, maxMs: number, now: number) {
    this.#maxMs = maxMs
    this.#waitMs = minMs
    this.#at = now + minMs
  }

  get endsAt(): number {
    return this.#at
  }

  /** True when it is time to resend. Doubles the next wait, up to the maximum. */
  ended(now: number): boolean {
    if (now < this.#at) return false
    this.#waitMs = Math.min(this.#waitMs * 2, this.#maxMs)
    this.#at = now + this.#waitMs
    return true
  }
}
