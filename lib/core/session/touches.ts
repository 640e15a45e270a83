/**
 * The sessions that a learner has heard of since its last pong, to be reported to the leader. Each is reported once per
 * pong, so a busy client costs as much as a quiet one.
 * The leader's expiry-queue.ts is touched with them. local-leases.ts
 * remembers the time of sending.
 */
import type { SessionId } from '../../model/ids.js'

export class Touches {
  readonly #heard = new Set<SessionId>()

  touch(session: SessionId): void {
    this.#heard.add(session)
  }

  /** The session is closed, so it is not reported. */
  forget(session: SessionId): void {
    this.#heard.delete(session)
  }

  get size(): number {
    return this.#heard.size
  }

  /** In order of first touch; the next pong begins empty. */
  take(): SessionId[] {
    const taken = [...this.#heard]
    this.#heard.clear()
    return taken
  }
}
