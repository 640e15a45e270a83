/**
 * What a process knows about the age of tokens, from the Stats that it sees. It needs no write.
 * - `now` estimates the ensemble's time. It only predicts whether a write would get tokens, so an error is harmless.
 * - `hasExpired` is certain, and needs no wall clock. It frees tokens while the ensemble's time does not
 *   advance, as after the leader's clock was set back (C12).
 */
import type { Stat } from '../../client/values/stat.ts'
import type { ClientClock, Clock } from '../../platform/clock.ts'

/** The drift between monotonic clocks that leases allow for too. */
export const DRIFT = 0.01
/** The age of a write is underestimated by about this part. */
const PRECISION = 0.05
const STEP_MS_MAX = 1000

export class TokenClock {
  readonly #clock: ClientClock
  /** The ensemble's time minus the monotonic clock. */
  #offset: number
  /** Each write up to `zxid` was committed before the monotonic time `by`. Oldest first. */
  #seen: { zxid: bigint; readonly by: number }[] = []

  constructor(clock: ClientClock & Partial<Pick<Clock, 'wall'>>) {
    this.#clock = clock
    this.#offset = (clock.wall?.() ?? 0) - clock.now()
  }

  /** In ms since 1970. */
  now(): number {
    return this.#clock.now() + this.#offset
  }

  /** Whether this process has known the tokens of a write for their whole time. */
  hasExpired(zxid: bigint, lifetimeMs: number): boolean {
    const before = this.#clock.now() - lifetimeMs * (1 + DRIFT)
    return zxid <= (this.#seen.findLast(({ by }) => by <= before)?.zxid ?? 0n)
  }

  /** Takes note of a znode that was read. */
  read({ mtime, mzxid }: Stat, windowMs: number): void {
    const now = this.#clock.now()
    this.#offset = Math.max(this.#offset, mtime - now)
    const last = this.#seen.at(-1)
    if (mzxid <= (last?.zxid ?? 0n)) return
    if (last !== undefined && now <= last.by) {
      last.zxid = mzxid
      return
    }
    // The notes thin out with their age, so there are a few hundred at most.
    let keptBy = Number.NEGATIVE_INFINITY
    this.#seen = this.#seen.filter(({ by }, at, all) => {
      const nextBy = all[at + 1]?.by ?? now
      if (nextBy - keptBy <= (now - nextBy) * PRECISION) return false
      keptBy = by
      return true
    })
    this.#seen.push({ zxid: mzxid, by: now + Math.min(STEP_MS_MAX, windowMs * PRECISION) })
  }

  /**
   * Takes note of a write of this process that was just answered. The leader stamped it between its sending and now.
   * An estimate within these bounds stays, so a late answer does not set the time back.
   */
  wrote({ mtime }: Stat, sentAt: number): void {
    this.#offset = Math.min(Math.max(this.#offset, mtime - this.#clock.now()), mtime + 1 - sentAt)
  }
}
