/**
 * How long a remote client may rely on its session, across reconnects.
 *
 * - `heldUntil` advances only with proof that the leader touched the session. A follower's response is no proof.
 * - A session that has requested an ephemeral expires locally at `heldUntil`, before the ensemble deletes it (S12).
 * - Any other session expires locally when no server has sent anything for the session timeout.
 */

import type { SessionId } from '../../model/ids.ts'
import { leaseMs } from '../../model/tree/session-record.ts'
import type { ClientClock } from '../../platform/clock.ts'

/** A session from a connect response. */
export interface Grant {
  readonly session: SessionId
  readonly password: Uint8Array
  readonly timeoutMs: number
  readonly readOnly: boolean
  /** When the connect request was sent. The leader starts the session timeout later than this. */
  readonly requestedAt: number
}

export class SessionLease {
  /** A connection to vivarium has ended with unanswered requests, and no fence has been committed since. */
  needsFence = false
  readonly #clock: ClientClock
  #grant: Grant | undefined
  #provedAt = Number.NEGATIVE_INFINITY
  #heardAt = Number.NEGATIVE_INFINITY
  #hasEphemerals = false
  /** False before the first session, and from the expiry of one until the next. */
  #isAlive = false

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  get heldUntil(): number {
    return this.#provedAt + leaseMs(this.#grant?.timeoutMs ?? 0)
  }

  /** Infinity while there is no session to lose. */
  get expiresAt(): number {
    return this.expiryAfter(this.#heardAt)
  }

  /** When the session expires locally if its server is silent from this time on. */
  expiryAfter(heardAt: number): number {
    if (!this.#isAlive) return Number.POSITIVE_INFINITY
    return this.#hasEphemerals ? this.heldUntil : heardAt + leaseMs(this.#grant!.timeoutMs)
  }

  /** The time left to reach a server. The ensemble may expire a session without ephemerals before its client does. */
  get leftMs(): number {
    const now = this.#clock.now()
    return (this.#isAlive && this.heldUntil > now ? this.heldUntil : this.expiresAt) - now
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  /** The session may own ephemerals, even after it has expired locally. */
  get hasEphemerals(): boolean {
    return this.#hasEphemerals
  }

  get isReadOnly(): boolean {
    return this.#grant?.readOnly === true
  }

  /** Call before the client requests a new session. */
  forget(): void {
    this.#grant = undefined
    this.#hasEphemerals = false
    this.#isAlive = false
  }

  /** A locally expired session stays expired: the client resumes it only to close it. */
  granted(grant: Grant): void {
    if (grant.session !== this.#grant?.session) {
      this.#isAlive = true
      this.needsFence = false
    }
    this.#grant = grant
    this.#provedAt = grant.requestedAt
    this.#heardAt = this.#clock.now()
  }

  ephemeralRequested(): void {
    this.#hasEphemerals = !this.isReadOnly
  }

  /** Records that a server sent data. False if the lease has already expired. */
  heard(now: number): boolean {
    if (now >= this.expiresAt) return false
    this.#heardAt = now
    return true
  }

  /** Records that the leader touched the session at this time or later. */
  proved(at: number): void {
    this.#provedAt = Math.max(this.#provedAt, at)
  }

  expired(): void {
    this.#isAlive = false
  }
}
