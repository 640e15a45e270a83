/**
 * Sessions that only this peer knows: no txn, nothing on disk, no expiry by the leader. They own no ephemerals (S10)
 * and end with this peer. A local session that needs more is upgraded to a global one.
 * - A session ends no earlier than its timeout after its last touch, by this peer's monotonic clock.
 * - A session of an embedded client is touched as long as the client is attached.
 * ZooKeeper: LocalSessionTracker.
 */
import type { SessionId } from '../../model/ids.ts'
import { samePassword } from './session-table.ts'

interface LocalSession {
  readonly password: Uint8Array
  timeoutMs: number
  deadline: number
}

export class LocalSessions {
  readonly #sessions = new Map<SessionId, LocalSession>()
  /** No session expires before this time. Touches only extend deadlines, so it is recomputed when it has passed. */
  #scanAt = Number.POSITIVE_INFINITY

  open(session: SessionId, password: Uint8Array, timeoutMs: number, now: number): void {
    this.#sessions.set(session, { password, timeoutMs, deadline: now + timeoutMs })
    this.#scanAt = Math.min(this.#scanAt, now + timeoutMs)
  }

  has(session: SessionId): boolean {
    return this.#sessions.has(session)
  }

  /** Resumes the session with the new attachment's timeout. False for a wrong password, which changes nothing (S7). */
  resume(session: SessionId, password: Uint8Array, timeoutMs: number, now: number): boolean {
    const known = this.#sessions.get(session)
    if (known === undefined || !samePassword(known.password, password)) return false
    known.timeoutMs = timeoutMs
    known.deadline = now + timeoutMs
    this.#scanAt = Math.min(this.#scanAt, known.deadline)
    return true
  }

  touch(session: SessionId, now: number): void {
    const known = this.#sessions.get(session)
    if (known !== undefined) known.deadline = now + known.timeoutMs
  }

  end(session: SessionId): void {
    this.#sessions.delete(session)
    if (this.#sessions.size === 0) this.#scanAt = Number.POSITIVE_INFINITY
  }

  /** Sessions whose timeout has passed. They stay in the table: the caller ends or touches them. */
  silent(now: number): readonly SessionId[] {
    if (now < this.#scanAt) return []
    const found: SessionId[] = []
    this.#scanAt = Number.POSITIVE_INFINITY
    for (const [session, known] of this.#sessions) {
      if (known.deadline <= now) found.push(session)
      // The caller may touch the session now, which gives it its full timeout again.
      this.#scanAt = Math.min(this.#scanAt, known.deadline > now ? known.deadline : now + known.timeoutMs)
    }
    return found
  }

  get size(): number {
    return this.#sessions.size
  }

  get nextAt(): number {
    return this.#scanAt
  }
}
