/**
 * Finds the sessions that have been silent for too long. One per leadership: every timeout starts again with a new
 * leader, because touches on their way to the former leader are lost (S2, S9).
 */
import type { SessionId } from '../../../model/ids.js'
import type { SessionRecord } from '../../../model/tree/session-record.js'
import { ExpiryQueue } from '../../session/expiry-queue.js'

export class Housekeeping {
  readonly #expiry: ExpiryQueue

  constructor(tickMs: number, sessions: Iterable<SessionRecord>, now: number) {
    this.#expiry = new ExpiryQueue(tickMs)
    for (const { session, timeoutMs } of sessions) this.#expiry.track(session, timeoutMs, now)
  }

  opened(session: SessionId, timeoutMs: number, now: number): void {
    this.#expiry.track(session, timeoutMs, now)
  }
  closed(session: SessionId): void {
    this.#expiry.remove(session)
  }
  touch(session: SessionId, now: number): void {
    this.#expiry.touch(session, now)
  }

  /** Each session once. The caller proposes to close them. */
  expired(now: number): readonly SessionId[] {
    return this.#expiry.expired(now)
  }

  get deadlines() {
    return this.#expiry.buckets
  }

  get nextAt(): number {
    return this.#expiry.nextDeadline() ?? Number.POSITIVE_INFINITY
  }
}
