/**
 * The leader compares each learner's state digest with its own (Z31). A peer that has diverged serves no clients.
 * - A learner whose digest differs stops serving at once. It still logs and acknowledges: log entries have checksums.
 * - The learner is quarantined (`setAside`) when a quorum agrees with the leader, and more voters agree than differ.
 * - It gets a snapshot (leader-synchronization.ts) once the others form a quorum without it. Until then its log counts.
 * - If more voters differ from the leader than agree, the leader steps down and needs a snapshot itself.
 * etcd's corruption check has the same purpose.
 */

import type { PeerId } from '../../model/ids.ts'
import { type StateChecksum, sameDigest } from '../../model/tree/digest.ts'
import { formatZxid, isAtMost, type Zxid } from '../../model/zxid.ts'
import type { Leadership } from './leadership.ts'
import type { LearnerProgress } from './learner-progress.ts'

export class Divergence {
  readonly #leadership: Leadership

  constructor(leadership: Leadership) {
    this.#leadership = leadership
  }

  /**
   * Compares the digest in a learner's pong. Ignores a zxid that this leader has not reached or has no digest for. The
   * digest of an earlier release omits the znodes below `/zookeeper/`, so only the rest is compared.
   */
  onChecksum(learner: LearnerProgress, checksum: StateChecksum): void {
    const { checksums, established } = this.#leadership
    const own = checksums.at(checksum.zxid)
    // A quarantined learner is already known to be wrong.
    if (!established || own === undefined || learner.stage !== 'active' || learner.setAside) return
    if (sameDigest(own, checksum.digest)) {
      learner.agreedAt = checksum.zxid
      if (learner.differsAt !== undefined) {
        this.#leadership.drop(learner, 'its digest matches the leader again')
        return
      }
    } else if (learner.differsAt === undefined) {
      learner.differsAt = checksum.zxid
      learner.agreedAt = undefined
      this.#notify(learner, checksum.zxid, false)
    }
    this.#decide()
  }

  /** Disconnects quarantined learners as soon as the quorum can spare them. They reconnect and get a snapshot. */
  tick(): void {
    for (const learner of this.#leadership.learners.values()) {
      if (learner.setAside && learner.stage === 'active' && this.canSpare(learner))
        this.#leadership.drop(learner, 'its state differs: it gets a snapshot')
    }
  }

  /** Whether a quorum is synced without this learner. Quarantined ones count, since they may be the majority. */
  canSpare(learner: LearnerProgress): boolean {
    const { quorum, self, learners } = this.#leadership
    const others = [...learners.values()].filter(each => each !== learner && each.votes && each.has('synced'))
    return quorum.isQuorum([self, ...others.map(each => each.peer)])
  }

  /**
   * Decides which side has diverged.
   * - Each voter counts once. Weights say how much a member's log is needed, not how reliable its memory is.
   * - Quarantining a voter must still leave a quorum, by weight.
   * - A matching digest counts only at or after the disputed zxid. A voter that agreed earlier may have diverged since.
   * - One against one decides nothing. Only the leader serves until a third voter reports.
   */
  #decide(): void {
    const { learners, outbox, checksums, events, quorum, self } = this.#leadership
    const voters = [...learners.values()].filter(each => each.votes && quorum.voters.has(each.peer) && !each.setAside)
    const against = voters.filter(each => each.differsAt !== undefined)
    const agreeing = (from: Zxid): PeerId[] => {
      const others = voters.filter(each => each.agreedAt !== undefined && isAtMost(from, each.agreedAt))
      return [self, ...others.map(each => each.peer)]
    }
    const disputed = against.map(each => each.differsAt!)
    if (against.length > 1 && disputed.every(from => against.length > agreeing(from).length)) {
      const peers = against.map(each => each.peer).join(', ')
      outbox.report(
        'error',
        `the state of this leader differs from that of peers ${peers}; it steps down and needs a snapshot`,
      )
      checksums.setAside()
      events.diverged()
      this.#leadership.stepDown('its state differs from the majority')
      return
    }
    const isConclusive = (peers: readonly PeerId[]): boolean =>
      quorum.isQuorum(peers) && peers.length > against.length && (peers.length > 1 || quorum.voters.size === 1)
    for (const learner of [...learners.values()]) {
      const from = learner.differsAt
      if (from === undefined || learner.setAside || !isConclusive(agreeing(from))) continue
      learner.setAside = true
      this.#notify(learner, from, true)
    }
    this.tick()
  }

  #notify(learner: LearnerProgress, at: Zxid, isWrong: boolean): void {
    const { outbox } = this.#leadership
    outbox.report(
      'error',
      `the state of peer ${learner.peer} differs at ${formatZxid(at)}${isWrong ? '; it serves no clients until it has a snapshot' : ''}`,
    )
    outbox.send(learner.link, { kind: 'diverged', zxid: at, judged: isWrong })
  }
}
