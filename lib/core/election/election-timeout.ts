/**
 * How long an election waits before it repeats its notification. The wait doubles with each repeat, up to a maximum.
 * A live link loses nothing, so a repeat helps only with a peer that was not ready to listen.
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

  /** True when it is time to repeat. The next wait is twice as long. */
  ended(now: number): boolean {
    if (now < this.#at) return false
    this.#waitMs = Math.min(this.#waitMs * 2, this.#maxMs)
    this.#at = now + this.#waitMs
    return true
  }
}
