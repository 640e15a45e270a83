/**
 * Keeps the sessions of clients in this process alive.
 * - The peer touches them with every pong, or on the leader at every ping. Touches of other clients travel the same
 *   way.
 * - A peer in its own thread touches them only once for each heartbeat of the application.
 * - It holds a lease on each, which ends before the leader can expire the session (S2).
 */

import type { SessionId } from '../../model/ids.ts'
import { leaseMs } from '../../model/tree/session-record.ts'
import { LocalLeases } from '../session/local-leases.ts'
import { Touches } from '../session/touches.ts'
import type { AttachedClient } from './clients.ts'

export class EmbeddedSessions {
  readonly touches = new Touches()
  readonly #leases = new LocalLeases()
  readonly #ownThread: boolean
  /** The application has run since the last touch. */
  #hasRun = true

  constructor(ownThread: boolean) {
    this.#ownThread = ownThread
  }

  heartbeat(): void {
    this.#hasRun = true
  }

  /** The lease would already have expired. */
  isTooLate({ attachment, timeoutMs, since }: AttachedClient, now: number): boolean {
    return attachment.embedded && since + leaseMs(timeoutMs) <= now
  }

  /** The session is created or resumed here. */
  attached({ attachment, session, timeoutMs, since }: AttachedClient): void {
    if (attachment.embedded) this.#leases.hold(session, timeoutMs, since)
  }

  left(session: SessionId): void {
    this.#leases.release(session)
  }

  /** Sessions to report as alive with this pong, or at this ping. */
  take(ping: number, clients: readonly AttachedClient[], now: number): readonly SessionId[] {
    const embedded = (this.#hasRun ? clients : [])
      .filter(each => each.attached && !each.local && each.attachment.embedded)
      .map(each => each.session)
    this.#hasRun = !this.#ownThread
    for (const session of embedded) this.touches.touch(session)
    this.#leases.sent(ping, embedded, now)
    return this.touches.take()
  }

  confirmed(ping: number, now: number, isAlone: boolean): void {
    this.#leases.confirmed(ping, now, isAlone)
  }

  /** The link to the leader is closed. Leases run on. */
  unlinked(): void {
    this.#leases.unlinked()
  }

  heldUntil(session: SessionId): number | undefined {
    return this.#leases.deadlineOf(session)
  }

  lost(now: number): readonly SessionId[] {
    return this.#leases.lost(now)
  }

  get nextAt(): number {
    return this.#leases.nextDeadline() ?? Number.POSITIVE_INFINITY
  }
}
