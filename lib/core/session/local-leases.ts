/**
 * How long this peer treats the sessions of its embedded clients as alive without hearing from a leader.
 * - A lease begins when this peer *sent* the last touch that the leader is known to have. The leader counts from the
 *   arrival. The lease is also shorter than the timeout, by 1 %.
 * - So it ends before the leader can expire the session, unless the two clocks drift by more than that.
 * - A deadline never moves back while the session is held. An expired lease is reported once.
 * Flow: a pong carries touches to the leader (`sent`). A later ping shows that it arrived (`confirmed`), which renews
 * the leases from the time of sending. The leader renews the leases of its own clients at once (`renew`).
 */

import type { SessionId } from '../../model/ids.ts'
import { leaseMs } from '../../model/tree/session-record.ts'

interface Lease {
  readonly forMs: number
  deadline: number
}
interface SentPong {
  readonly number: number
  readonly sentAt: number
  readonly sessions: readonly SessionId[]
}

/** The most unconfirmed pongs that are remembered. A live leader confirms them with each ping. */
const SENT_MAX = 32

export class LocalLeases {
  readonly #leases = new Map<SessionId, Lease>()
  #sent: SentPong[] = []
  /** A lower bound of all deadlines, exact unless `#stale`. */
  #earliest: number | undefined
  #stale = false

  /**
   * Starts the lease of an embedded client's session.
   * @param from when the request that created or revalidated it was sent to the leader, monotonic milliseconds.
   */
  hold(session: SessionId, timeoutMs: number, from: number): void {
    this.release(session)
    const forMs = leaseMs(timeoutMs)
    const deadline = from + forMs
    this.#leases.set(session, { forMs, deadline })
    if (this.#earliest === undefined || deadline < this.#earliest) this.#earliest = deadline
  }

  /** The session is closed, or its client has left. */
  release(session: SessionId): boolean {
    const lease = this.#leases.get(session)
    if (lease === undefined) return false
    this.#leases.delete(session)
    if (lease.deadline === this.#earliest) this.#stale = true
    return true
  }

  /** On the leader a touch is confirmed at once. False if the session is not held. */
  renew(session: SessionId, at: number): boolean {
    const lease = this.#leases.get(session)
    if (lease === undefined) return false
    const deadline = at + lease.forMs
    if (deadline > lease.deadline) {
      if (lease.deadline === this.#earliest) this.#stale = true
      lease.deadline = deadline
    }
    return true
  }

  /**
   * A pong was sent. If its number is sent again before it is confirmed, only the first one counts, since the
   * confirmation may belong to that one.
   */
  sent(pongNumber: number, sessions: Iterable<SessionId>, now: number): void {
    if (this.#sent.some(pong => pong.number === pongNumber)) return
    const held = [...sessions].filter(session => this.#leases.has(session))
    this.#sent.push({ number: pongNumber, sentAt: now, sessions: held })
    if (this.#sent.length > SENT_MAX) this.#sent.shift()
  }

  /**
   * The leader has this pong and, since links keep order, every pong before it. A lease that has ended by now is not
   * renewed: the session may have ended before the pong arrived.
   * @param isAlone this peer is the leader and a quorum by itself. It would know if the session had ended, however long
   * the process was stopped.
   */
  confirmed(pongNumber: number, now: number, isAlone = false): void {
    const waiting: SentPong[] = []
    for (const pong of this.#sent) {
      if (pong.number > pongNumber) waiting.push(pong)
      else
        for (const session of pong.sessions) if (isAlone || this.#holds(session, now)) this.renew(session, pong.sentAt)
    }
    this.#sent = waiting
  }

  #holds(session: SessionId, now: number): boolean {
    const lease = this.#leases.get(session)
    return lease !== undefined && lease.deadline > now
  }

  /** The link to the leader is closed, so its pong numbers are void. The leases keep running. */
  unlinked(): void {
    this.#sent = []
  }

  /** Sessions whose lease has ended, in order of deadline. They are released. */
  lost(now: number): SessionId[] {
    const earliest = this.nextDeadline()
    if (earliest === undefined || earliest > now) return []
    const ended = [...this.#leases].filter(([, lease]) => lease.deadline <= now)
    ended.sort(([, a], [, b]) => a.deadline - b.deadline)
    for (const [session] of ended) this.release(session)
    return ended.map(([session]) => session)
  }

  deadlineOf(session: SessionId): number | undefined {
    return this.#leases.get(session)?.deadline
  }

  /** When to call `lost` next; undefined while nothing is held. */
  nextDeadline(): number | undefined {
    if (this.#stale) {
      this.#stale = false
      this.#earliest = undefined
      for (const { deadline } of this.#leases.values()) {
        if (this.#earliest === undefined || deadline < this.#earliest) this.#earliest = deadline
      }
    }
    return this.#earliest
  }

  get size(): number {
    return this.#leases.size
  }
}
