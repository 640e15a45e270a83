/**
 * What a process knows about the age of tokens, from the Stats that it sees. It needs no write.
 * - `now` estimates the ensemble's time. It only predicts whether a write would get tokens, so an error is harmless.
 * - `expiredUpTo` is certain, and needs no wall clock. It frees tokens while the ensemble's time does not
 *   advance, as after the leader's clock was set back (C12).
 */
import type { Stat } from '../../client/values/stat.js'
import type { ClientClock, Clock } from '../../platform/clock.js'
import { SLOTS } from './token-record.js'

/** The drift between monotonic clocks that leases allow for too. */
export const DRIFT = 0.01

export class TokenClock {
  readonly #clock: ClientClock
  readonly #lifetimeMs: number
  /** The ensemble's time minus the monotonic clock. */
  #offset: number
  /** Each write up to `zxid` was committed before the monotonic time `by`. Oldest first. */
  readonly #seen: { zxid: bigint; readonly by: number }[] = []
  #expiredUpTo = 0n

  /** @param lifetimeMs how long a token counts at most after its write */
  constructor(clock: ClientClock & Partial<Pick<Clock, 'wall'>>, lifetimeMs: number) {
    this.#clock = clock
    this.#lifetimeMs = lifetimeMs
    this.#offset = (clock.wall?.() ?? 0) - clock.now()
  }

  /** In ms since 1970. */
  now(): number {
    return this.#clock.now() + this.#offset
  }

  /** No token of a write up to this zxid counts any longer. */
  expiredUpTo(): bigint {
    const before = this.#clock.now() - this.#lifetimeMs * (1 + DRIFT)
    while (this.#seen.length > 0 && this.#seen[0]!.by <= before) this.#expiredUpTo = this.#seen.shift()!.zxid
    return this.#expiredUpTo
  }

  /** Takes note of a znode that was read. */
  read({ mtime, mzxid }: Stat): void {
    const now = this.#clock.now()
    this.#offset = Math.max(this.#offset, mtime - now)
    const last = this.#seen.at(-1)
    if (mzxid <= (last?.zxid ?? this.#expiredUpTo)) return
    if (last !== undefined && now <= last.by) last.zxid = mzxid
    else this.#seen.push({ zxid: mzxid, by: now + this.#lifetimeMs / SLOTS })
  }

  /** Takes note of a write of this process that was just answered. */
  wrote(stat: Stat): void {
    this.#offset = stat.mtime - this.#clock.now()
    this.read(stat)
  }
}
