/**
 * The back-off after a leader has stepped down because its log was slow.
 * - A peer steps down for this reason at most once per pause. Each pause is twice as long as the last, up to an hour.
 *   So leadership does not flap, even when one disk after the other is slow.
 * - During the pause the peer is ineligible: its vote loses to all others.
 * - If no other peer becomes leader, it is eligible again, since it may be the only one that can lead.
 */

/** In ticks: a minute with the default of 2 s, up to an hour. */
const FIRST_PAUSE = 30
const LONGEST_PAUSE = 64 * FIRST_PAUSE

export class HandoverPause {
  readonly #longestMs: number
  #nextMs: number
  #endsAt = Number.NEGATIVE_INFINITY
  #needed = false

  constructor(tickMs: number) {
    this.#nextMs = FIRST_PAUSE * tickMs
    this.#longestMs = LONGEST_PAUSE * tickMs
  }

  begin(now: number): void {
    this.#endsAt = now + this.#nextMs
    this.#nextMs = Math.min(2 * this.#nextMs, this.#longestMs)
    this.#needed = false
  }

  lasts(now: number): boolean {
    return now < this.#endsAt
  }

  standsAside(now: number): boolean {
    return this.lasts(now) && !this.#needed
  }

  /** The last role ended before a leader was established. */
  noLeaderEstablished(): void {
    this.#needed = true
  }

  /** A leader was established, so an earlier failure to join one does not matter. */
  leaderEstablished(): void {
    this.#needed = false
  }
}
