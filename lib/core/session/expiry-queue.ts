/**
 * The leader's deadlines for sessions, in monotonic milliseconds. Deadlines are rounded up to a tick, so there are few
 * buckets and most touches change nothing.
 * - A session expires no earlier than its timeout after its last touch (S2), and at most one tick later (S3), if
 *   `expired` is called at least once a tick.
 * - A session is reported once, and then forgotten until it is tracked again.
 * - Each new leader has a new queue. It shortens a timeout by the silence that it inherits (zab/age-relay.ts).
 * ZooKeeper: ExpiryQueue.
 */
import type { SessionId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'

interface Tracked {
  timeoutMs: number
  deadline: number
}

export class ExpiryQueue {
  readonly #tickMs: number
  readonly #tracked = new Map<SessionId, Tracked>()
  /** By deadline. No bucket is empty. The longest timeout in ticks bounds their number, so a scan is cheap. */
  readonly #buckets = new Map<number, Set<SessionId>>()
  /** The deadline of the first bucket; undefined when it has to be computed. */
  #earliest: number | undefined
  /** The time of the last step; at first, when the first session was tracked. */
  #checkedAt: number | undefined
  /** Nothing expires before this. */
  #graceUntil = Number.NEGATIVE_INFINITY

  constructor(tickMs: number) {
    invariant(tickMs > 0, 'tickMs is positive')
    this.#tickMs = tickMs
  }

  /** Starts or restarts the deadline of this session, with its timeout, and once `extraMs` more or less. */
  track(session: SessionId, timeoutMs: number, now: number, extraMs = 0): void {
    this.remove(session)
    this.#checkedAt ??= now
    const deadline = this.#roundUp(now + timeoutMs + extraMs)
    this.#tracked.set(session, { timeoutMs, deadline })
    this.#enter(session, deadline)
  }

  /** Renews the deadline. False if the session is not tracked: it is unknown, or was reported as expired. */
  touch(session: SessionId, now: number): boolean {
    const tracked = this.#tracked.get(session)
    if (tracked === undefined) return false
    const deadline = this.#roundUp(now + tracked.timeoutMs)
    if (deadline > tracked.deadline) {
      this.#leave(session, tracked.deadline)
      tracked.deadline = deadline
      this.#enter(session, deadline)
    }
    return true
  }

  remove(session: SessionId): boolean {
    const tracked = this.#tracked.get(session)
    if (tracked === undefined) return false
    this.#tracked.delete(session)
    this.#leave(session, tracked.deadline)
    return true
  }

  /**
   * If the last call was more than a tick ago, the leader's event loop was blocked and touches may be unread. Nothing
   * expires for one more tick then (S2).
   */
  recordStep(now: number): void {
    if (now - (this.#checkedAt ?? now) > this.#tickMs) this.#graceUntil = now + this.#tickMs
    this.#checkedAt = now
  }

  /** Sessions whose deadline has passed, earliest bucket first. Each is returned once. */
  expired(now: number): SessionId[] {
    this.recordStep(now)
    if (now < this.#graceUntil || (this.#first() ?? Number.POSITIVE_INFINITY) > now) return []
    const due = [...this.#buckets.keys()].filter(deadline => deadline <= now).sort((a, b) => a - b)
    const sessions = due.flatMap(deadline => [...(this.#buckets.get(deadline) ?? [])])
    for (const session of sessions) this.remove(session)
    return sessions
  }

  /** When to call `expired` next; undefined while nothing is tracked. */
  nextDeadline(): number | undefined {
    const first = this.#first()
    return first === undefined ? undefined : Math.max(first, this.#graceUntil)
  }

  get size(): number {
    return this.#tracked.size
  }

  /** Deadlines, in no promised order, each with its sessions. */
  get buckets(): Iterable<readonly [deadline: number, sessions: ReadonlySet<SessionId>]> {
    return this.#buckets
  }

  /** Cached, because a leader calls it in every step. */
  #first(): number | undefined {
    if (this.#earliest === undefined)
      for (const deadline of this.#buckets.keys())
        if (this.#earliest === undefined || deadline < this.#earliest) this.#earliest = deadline
    return this.#earliest
  }

  /** The next multiple of the tick, strictly later. */
  #roundUp(time: number): number {
    return (Math.floor(time / this.#tickMs) + 1) * this.#tickMs
  }

  #enter(session: SessionId, deadline: number): void {
    const bucket = this.#buckets.get(deadline)
    if (bucket === undefined) this.#buckets.set(deadline, new Set([session]))
    else bucket.add(session)
    if (this.#earliest !== undefined && deadline < this.#earliest) this.#earliest = deadline
  }

  #leave(session: SessionId, deadline: number): void {
    const bucket = this.#buckets.get(deadline)
    if (!bucket?.delete(session) || bucket.size > 0) return
    this.#buckets.delete(deadline)
    if (deadline === this.#earliest) this.#earliest = undefined
  }
}
