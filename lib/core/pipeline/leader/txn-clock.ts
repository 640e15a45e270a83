/**
 * The time that a leader writes into its txns: wall-clock milliseconds, never less than in the txn before (C12).
 * - A forward jump of more than AHEAD_MS against the monotonic clock is logged and ignored, since txn times could not
 *   follow a later correction back.
 * - If the jump persists for TRUSTED_AFTER_MS, it is accepted: the machine slept, or the clock was corrected.
 *   A time that most members' clocks agree on is accepted at once.
 * - No forward jump is accepted while clocks disagree and no majority decides, because clients delete by txn times.
 * - The wall clock at the start of a leadership is trusted, since there is nothing to compare it with.
 * Leases and sessions never use the wall clock.
 */
import type { Now } from '../../input.ts'

/** @internal */
export const AHEAD_MS = 3_600_000
/** @internal */
export const TRUSTED_AFTER_MS = 10_000

export class TxnClock {
  readonly #report: (level: 'info' | 'warn', message: string) => void
  #last: number
  /** The last moment at which the wall clock was trusted. */
  #anchor: Now
  #aheadSince: number | undefined

  /** @param last time of the last txn. */
  constructor(last: number, now: Now, report: (level: 'info' | 'warn', message: string) => void) {
    this.#last = last
    this.#anchor = now
    this.#report = report
  }

  next(now: Now): number {
    this.note(now)
    this.#last = Math.max(this.#last, this.#expectedAt(now))
    return this.#last
  }

  /** Records the wall clock. It runs between txns too, so that a jump's warning and wait do not begin with a write. */
  note(now: Now): void {
    const ahead = now.wall - this.#expectedAt(now)
    if (ahead > 0 && now.isDisputed) return
    if (ahead > AHEAD_MS && now.correctionMs === undefined) {
      if (this.#aheadSince === undefined) {
        this.#aheadSince = now.monotonic
        this.#report(
          'warn',
          `the wall clock is ${ahead} ms ahead of where it was; transaction times ignore the jump for ` +
            `${TRUSTED_AFTER_MS} ms. If the clock is wrong, entries of shared maps then expire early`,
        )
      }
      if (now.monotonic - this.#aheadSince < TRUSTED_AFTER_MS) return
      this.#report('info', `the wall clock is still ${ahead} ms ahead; transaction times use it from here on`)
    }
    this.#aheadSince = undefined
    this.#anchor = now
  }

  /** The last trusted time, advanced by the monotonic clock. */
  #expectedAt({ monotonic }: Now): number {
    return this.#anchor.wall + Math.floor(monotonic - this.#anchor.monotonic)
  }
}
