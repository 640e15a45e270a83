/**
 * Early commit: a follower that is a quorum with its leader commits what both have logged, one round trip sooner.
 * So the leader sends its own acknowledgement to such a follower, in place of COMMIT. docs/internals/design.md shows
 * why that is safe.
 * - It sends none while the members change, nor to a follower that has a write in flight which must stay late (A30).
 * - No acknowledgement covers an uncommitted txn that `needsCommit` (Z36).
 * - A follower whose disk is behind gets COMMIT after a short wait, so it does not wait for that disk (Z22).
 */
import type { Commit } from '../../model/messages/messages.ts'
import { earlier, isAfter, later, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { Leadership } from './leadership.ts'
import type { LearnerProgress } from './learner-progress.ts'

/** Two healthy disks seldom differ by more. */
const COMMIT_DELAY_MS = 2

export class EarlyCommit {
  /** The last acknowledgement that this leader has sent. A client may have seen that state. */
  acked: Zxid = ZERO
  /** When to send COMMIT to the followers whose disks are behind. */
  nextAt = Number.POSITIVE_INFINITY
  readonly #leadership: Leadership
  readonly #behind = new Set<LearnerProgress>()
  /** The host encodes one object once for all links. */
  #commit: Commit = { kind: 'commit', zxid: ZERO }

  constructor(leadership: Leadership) {
    this.#leadership = leadership
  }

  /** Tells a follower what it needs to commit. Call it when a log or the commit point has advanced. */
  update(learner: LearnerProgress): void {
    if (!learner.votes || learner.stage !== 'active') return
    const { log, outbox } = this.#leadership
    const { durable, committed } = log
    const known = later(committed, learner.leaderAcked)
    const zxid = isAfter(durable, known) && this.mayCommitEarly(learner) ? this.#lastToAck() : known
    if (isAfter(zxid, known)) {
      this.acked = learner.leaderAcked = zxid
      learner.committed = committed
      outbox.send(learner.link, { kind: 'leaderAck', zxid, committed })
    } else if (isAfter(committed, later(learner.committed, learner.leaderAcked))) this.#sendCommit(learner)
    if (this.#waitsForDisk(learner)) this.#behind.add(learner)
    else if (this.#behind.size > 0) this.#behind.delete(learner)
  }

  /** The leader alone decides when a change of the members takes effect. */
  get isPaused(): boolean {
    return this.#leadership.log.lists.length > 0
  }

  mayCommitEarly(learner: LearnerProgress): boolean {
    const { self, log, quorum } = this.#leadership
    const { peer, lastLateWrite } = learner
    if (this.isPaused || isAfter(lastLateWrite, log.committed)) return false
    return quorum.voters.has(peer) && quorum.isQuorum([self, peer])
  }

  /** Call it after each step. */
  recordStep(now: number): void {
    if (this.#behind.size === 0) this.nextAt = Number.POSITIVE_INFINITY
    else this.nextAt = Math.min(this.nextAt, now + COMMIT_DELAY_MS)
  }

  tick(now: number): void {
    if (now >= this.nextAt) {
      for (const learner of this.#behind)
        if (this.#leadership.learners.get(learner.peer) === learner) this.#sendCommit(learner)
      this.#behind.clear()
    }
    this.recordStep(now)
  }

  /** The end of the durable log, or the entry before the first one that needs its commit. */
  #lastToAck(): Zxid {
    const { log, needsCommit } = this.#leadership
    const held = needsCommit && log.after(later(this.acked, log.committed))!.find(({ txn }) => needsCommit(txn))
    return held === undefined ? log.durable : earlier(held.previous, log.durable)
  }

  /** A log in memory takes an entry at once, so its acknowledgement is on its way. */
  #waitsForDisk({ peer, acked, committed }: LearnerProgress): boolean {
    return isAfter(this.#leadership.log.committed, later(acked, committed)) && !this.#leadership.isVolatile(peer)
  }

  #sendCommit(learner: LearnerProgress): void {
    const { log, outbox } = this.#leadership
    if (!sameZxid(this.#commit.zxid, log.committed)) this.#commit = { kind: 'commit', zxid: log.committed }
    learner.committed = log.committed
    outbox.send(learner.link, this.#commit)
  }
}
