/**
 * Discovery: the leader chooses an epoch above any that a quorum has accepted, collects their promises, and checks
 * that none of them has a newer log.
 * - The epoch is sent out only after the leader's own promise is durable (Z4).
 * - A voter's promise counts once, only for the leader it was made to, and only while its link is up.
 * - If a voter has a newer log, the leader steps down, unless it is already established.
 * Zab paper, phase 1; ZooKeeper: getEpochToPropose, waitForEpochAck.
 */
import { nextEpoch } from '../../model/fence.ts'
import type { OperationNumber, PeerId } from '../../model/ids.ts'
import type { AckEpoch } from '../../model/messages/messages.ts'
import { compareZxid, formatZxid, MAX_EPOCH } from '../../model/zxid.ts'
import type { Heartbeat } from './heartbeat.ts'
import type { Leadership } from './leadership.ts'
import type { LearnerProgress } from './learner-progress.ts'

export class LeaderDiscovery {
  readonly #leadership: Leadership
  /** The accepted epochs from which the new epoch is computed. */
  readonly #accepted = new Map<PeerId, number>()
  readonly #heartbeat: Heartbeat
  /** The current epoch when this leadership began. */
  readonly #currentEpoch: number
  /** The ping that a quorum of the promising voters has to answer. */
  #round: number | undefined
  #saving: OperationNumber | undefined
  #epochDurable = false
  #done = false

  constructor(leadership: Leadership, heartbeat: Heartbeat) {
    this.#leadership = leadership
    this.#heartbeat = heartbeat
    this.#currentEpoch = leadership.epochs.current
  }

  get done(): boolean {
    return this.#done
  }

  start(): void {
    this.#accepted.set(this.#leadership.self, this.#leadership.epochs.accepted)
    this.#chooseEpoch()
  }

  onLearnerInfo(learner: LearnerProgress): void {
    // No epoch follows MAX_EPOCH. A promise of it is most likely a bug, and must not spread to other peers.
    if (learner.acceptedEpoch === MAX_EPOCH)
      return this.#leadership.drop(learner, 'it has accepted the highest possible epoch')
    if (learner.votes) this.#accepted.set(learner.peer, learner.acceptedEpoch)
    if (this.#epochDurable) this.#invite(learner)
    else this.#chooseEpoch()
  }

  onEpochsSaved(op: OperationNumber): void {
    if (op !== this.#saving) return
    this.#epochDurable = true
    for (const learner of [...this.#leadership.learners.values()]) this.#invite(learner)
    // This peer may be the only voter.
    this.#done = this.#isQuorum(() => false)
  }

  onPong(now: number): void {
    this.#finish(now)
  }

  /** Returns true if the learner may go on to synchronisation. */
  onAckEpoch(learner: LearnerProgress, message: AckEpoch, now: number): boolean {
    const { log, firstStart, established } = this.#leadership
    learner.setAside = message.setAside === true
    // A new or wiped disk may have lost earlier promises and entries, so its ACKEPOCH does not count (Z29). At
    // bootstrap it does, unless the voter sends `counted: false` without having promised this epoch before.
    const isUnsynced = message.currentEpoch === 0 && this.#leadership.isUnsynced(learner.peer)
    const promises = learner.acceptedEpoch < this.#leadership.epoch && learner.promisedBefore === undefined
    const uncounted = !message.counted && (this.#done || promises)
    // An unsynced disk may be damaged too. That voter joins as an observer, and votes after its repair.
    learner.unsynced = isUnsynced && (established || !firstStart || uncounted)
    if (!established && learner.votes && !learner.unsynced) {
      const newer =
        message.currentEpoch > this.#currentEpoch ||
        (message.currentEpoch === this.#currentEpoch && compareZxid(message.lastZxid, log.last) > 0)
      // A quarantined voter is not a candidate, so this leader continues. If the others form a quorum without it, its
      // extra entries were never committed. If they do not, this leadership times out.
      if (newer && !message.setAside) {
        this.#leadership.stepDown(
          `peer ${learner.peer} has a newer log: epoch ${message.currentEpoch}, ${formatZxid(message.lastZxid)}`,
        )
        return false
      }
      if (!newer && !message.counted && learner.promisedBefore === undefined) {
        // The voter promised this epoch before, and that answer was lost or went to another leader. It cannot count for
        // this epoch, so a new leadership has to choose the next one.
        this.#leadership.stepDown(`peer ${learner.peer} has promised epoch ${this.#leadership.epoch} before`)
        return false
      }
      if (!newer && message.counted) learner.promisedBefore = this.#heartbeat.number + 1
    }
    // Once this leader is established, the extra entries of a longer log are uncommitted, and are truncated.
    learner.stage = 'accepted'
    learner.sent = message.lastZxid
    this.#finish(now)
    return true
  }

  #chooseEpoch(): void {
    const { quorum, epochs, log } = this.#leadership
    if (this.#saving !== undefined || !quorum.isQuorum(this.#accepted.keys())) return
    const latest = Math.max(...this.#accepted.values())
    if (latest === MAX_EPOCH) return this.#leadership.stepDown('the highest possible epoch is already accepted')
    this.#leadership.epoch = nextEpoch(Math.max(latest, epochs.floor - 1), log.last)
    this.#saving = epochs.accept(this.#leadership.epoch)
  }

  #invite(learner: LearnerProgress): void {
    const { outbox, epoch, epochs, established, quorum, reconfigurable } = this.#leadership
    // An observer promises only to an established leader. So no later leader has a lower epoch, and observers do not
    // influence the choice of epochs (E5).
    if (!(learner.votes && quorum.voters.has(learner.peer)) && !established) return
    if (learner.acceptedEpoch > epoch) {
      if (!quorum.voters.has(learner.peer) && !reconfigurable) {
        this.#leadership.drop(
          learner,
          `it has accepted epoch ${learner.acceptedEpoch}, above this leader's epoch ${epoch}`,
        )
        return
      }
      // The voter promised a later epoch to a leader that failed. Only a leader with a still higher epoch can sync or
      // repair it. Accepting its epoch here makes the next discovery choose one.
      if (learner.acceptedEpoch > epochs.accepted) epochs.accept(learner.acceptedEpoch)
      this.#leadership.stepDown(`peer ${learner.peer} has accepted epoch ${learner.acceptedEpoch}`)
      return
    }
    learner.stage = 'invited'
    outbox.send(learner.link, { kind: 'leaderInfo', epoch })
  }

  /**
   * Discovery is done when a quorum holds its promises at the same time. Successive promises are not enough, because a
   * disk can be lost in between. So the same voters must also answer a ping that was sent after they promised.
   *
   * From that ping on, no earlier epoch can commit anything. A voter that loses its disk later cannot change this: an
   * older leader would have to sync it first, which takes a quorum of other followers (Z29).
   */
  #finish(now: number): void {
    if (this.#done || !this.#epochDurable) return
    const round = this.#round
    if (round === undefined || !this.#isQuorum(each => each.promisedBefore! <= round)) {
      if (!this.#isQuorum(() => true)) return
      this.#round = this.#heartbeat.ping(now)
    }
    // A voter of that round may have fallen silent. Those that promised later then count with a later heartbeat (L1).
    const later = [...this.#leadership.learners.values()].map(each => each.promisedBefore ?? 0)
    this.#done = [this.#round!, ...later.filter(ping => ping > this.#round!)].some(ping =>
      this.#isQuorum(each => each.promisedBefore! <= ping && each.pong >= ping),
    )
  }

  /** Whether this peer and the promising learners that pass `which` form a quorum. */
  #isQuorum(which: (learner: LearnerProgress) => boolean): boolean {
    const { self, quorum, learners } = this.#leadership
    const those = [...learners.values()].filter(each => each.promisedBefore !== undefined && which(each))
    return quorum.isQuorum([self, ...those.map(each => each.peer)])
  }
}
