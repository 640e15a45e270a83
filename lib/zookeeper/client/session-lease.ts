/**
 * How long a client over the wire may rely on its session, over all its connections.
 *
 * - `heldUntil` moves only with proof that the leader has heard of the session. An answer of a follower is no proof.
 * - A session that has asked for an ephemeral expires here at `heldUntil`, before the ensemble deletes it (S12).
 * - Any other session expires here when no server was heard for its timeout.
 */

import { leaseMs } from '../../model/clock-drift.js'
import type { SessionId } from '../../model/ids.js'
import type { ClientClock } from '../../platform/clock.js'

/** A session, as a server has granted it. */
export interface Grant {
  readonly session: SessionId
  readonly password: Uint8Array
  readonly timeoutMs: number
  readonly readOnly: boolean
  /** The leader counts the timeout from a later moment. */
  readonly askedAt: number
}

export class SessionLease {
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
    if (!this.#isAlive) return Number.POSITIVE_INFINITY
    return this.#hasEphemerals ? this.heldUntil : this.#heardAt + leaseMs(this.#grant!.timeoutMs)
  }

  get heardAt(): number {
    return this.#heardAt
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  /** The session may have ephemerals, also after it has expired here. */
  get hasEphemerals(): boolean {
    return this.#hasEphemerals
  }

  get isReadOnly(): boolean {
    return this.#grant?.readOnly === true
  }

  /** The client wants a new session. */
  forget(): void {
    this.#grant = undefined
    this.#hasEphemerals = false
    this.#isAlive = false
  }

  /** A session that has expired here stays so: the client resumes it only to close it. */
  granted(grant: Grant): void {
    if (grant.session !== this.#grant?.session) this.#isAlive = true
    this.#grant = grant
    this.#provedAt = grant.askedAt
    this.#heardAt = this.#clock.now()
  }

  asksForEphemeral(): void {
    this.#hasEphemerals = !this.isReadOnly
  }

  /** A server has sent something. False if that is too late. */
  heard(): boolean {
    const now = this.#clock.now()
    if (now >= this.expiresAt) return false
    this.#heardAt = now
    return true
  }

  /** The leader has heard of the session at this time or later. */
  proved(at: number): void {
    this.#provedAt = Math.max(this.#provedAt, at)
  }

  expired(): void {
    this.#isAlive = false
  }
}
