/**
 * The leader compares the state of each learner with its own (Z31). A peer with a wrong state serves no clients.
 * - A learner that differs stops serving at once. It still logs and acknowledges: its log has its own checksums.
 * - Its state is judged wrong when a quorum agrees with the leader, and more voters agree than differ.
 * - It gets a snapshot (leader-synchronization.ts) once the others form a quorum without it. Until then its log counts.
 * - A leader from which more voters differ than agree steps down. It needs a snapshot itself.
 * etcd's corruption check has the same purpose.
 */

import type { PeerId } from '../../model/ids.js'
import { type StateMark, sameDigest } from '../../model/tree/digest.js'
import { formatZxid, isAtMost, type Zxid } from '../../model/zxid.js'
import type { Leadership } from './leadership.js'
import type { LearnerProgress } from './learner-progress.js'

export class Divergence {
  readonly #leadership: Leadership

  constructor(leadership: Leadership) {
    this.#leadership = leadership
  }

  /**
   * A learner reports its last mark. A mark that this leader has dropped or not reached yet is ignored. The digest of
   * an earlier release does not cover the znodes below `/zookeeper/`. The rest is compared.
   */
  onMark(learner: LearnerProgress, mark: StateMark): void {
    const { marks, established } = this.#leadership
    const own = marks.at(mark.zxid)
    // A learner that is set aside is known to be wrong: there is nothing more to learn.
    if (!established || own === undefined || learner.stage !== 'active' || learner.setAside) return
    if (sameDigest(own, mark.digest)) {
      learner.agreedAt = mark.zxid
      if (learner.differsAt !== undefined) {
        this.#leadership.drop(learner, 'its state is the same again')
        return
      }
    } else if (learner.differsAt === undefined) {
      learner.differsAt = mark.zxid
      learner.agreedAt = undefined
      this.#tell(learner, mark.zxid, false)
    }
    this.#judge()
  }

  /** Drops learners that are set aside as soon as a quorum can do without them. They come back for a snapshot. */
  tick(): void {
    for (const learner of this.#leadership.learners.values()) {
      if (learner.setAside && learner.stage === 'active' && this.canSpare(learner))
        this.#leadership.drop(learner, 'its state differs: it gets a snapshot')
    }
  }

  /** Whether a quorum holds the leader's history without this learner and without the others that are set aside. */
  canSpare(learner: LearnerProgress): boolean {
    const { quorum, self, learners } = this.#leadership
    const others = [...learners.values()].filter(
      each => each !== learner && each.votes && each.has('synced') && !each.setAside,
    )
    return quorum.isQuorum([self, ...others.map(each => each.peer)])
  }

  /**
   * Decides whose state is wrong.
   * - Voters count by head. A weight says how much a member's log is needed, not how reliable its memory is.
   * - Setting a voter aside must still leave a quorum, by weight.
   * - An agreement counts only from the disputed mark on. A voter that agreed earlier may differ since.
   * - One against one decides nothing. Only the leader serves until a third voter reports.
   */
  #judge(): void {
    const { learners, port, marks, events, quorum, self } = this.#leadership
    const voters = [...learners.values()].filter(each => each.votes && quorum.voters.has(each.peer) && !each.setAside)
    const against = voters.filter(each => each.differsAt !== undefined)
    const agreeing = (from: Zxid): PeerId[] => {
      const others = voters.filter(each => each.agreedAt !== undefined && isAtMost(from, each.agreedAt))
      return [self, ...others.map(each => each.peer)]
    }
    const disputed = against.map(each => each.differsAt!)
    if (against.length > 1 && disputed.every(from => against.length > agreeing(from).length)) {
      const peers = against.map(each => each.peer).join(', ')
      port.report('error', `the state of this leader is not that of peers ${peers}: it is set aside`)
      marks.setAside()
      events.diverged()
      this.#leadership.stepDown('its state differs from the majority')
      return
    }
    const isBelieved = (peers: readonly PeerId[]): boolean =>
      quorum.isQuorum(peers) && peers.length > against.length && (peers.length > 1 || quorum.voters.size === 1)
    for (const learner of [...learners.values()]) {
      const from = learner.differsAt
      if (from === undefined || learner.setAside || !isBelieved(agreeing(from))) continue
      learner.setAside = true
      this.#tell(learner, from, true)
    }
    this.tick()
  }

  #tell(learner: LearnerProgress, at: Zxid, judged: boolean): void {
    const { port } = this.#leadership
    port.report(
      'error',
      `the state of peer ${learner.peer} differs at ${formatZxid(at)}${judged ? ': it is set aside' : ''}`,
    )
    port.send(learner.link, { kind: 'diverged', zxid: at, judged })
  }
}
