import type { LinkId, PeerId } from '../../model/ids.js'
import type { MemberRole } from '../../model/members/ensemble-config.js'
import type { Zxid } from '../../model/zxid.js'
import { ZERO } from '../../model/zxid.js'

/**
 * How far a learner has come, in this order:
 * - joined: learnerInfo has arrived.
 * - invited: leaderInfo is sent.
 * - accepted: ackEpoch has arrived.
 * - streaming: history is being sent.
 * - streamed: NEWLEADER is sent. From here on the learner receives every proposal (Z25).
 * - synced: the learner has acknowledged NEWLEADER.
 * - active: UPTODATE is sent.
 */
export type LearnerStage = 'joined' | 'invited' | 'accepted' | 'streaming' | 'streamed' | 'synced' | 'active'

const order: readonly LearnerStage[] = ['joined', 'invited', 'accepted', 'streaming', 'streamed', 'synced', 'active']

/** One learner of one leadership, over one link. It ends with either. */
export class LearnerProgress {
  readonly peer: PeerId
  readonly link: LinkId
  readonly role: MemberRole
  readonly acceptedEpoch: number
  stage: LearnerStage = 'joined'
  /** The end of its log as the leader knows it: first what the learner reported, then what was sent to it. */
  sent: Zxid = ZERO
  /** The end of its durable log, as it has acknowledged. Meaningful from `synced` on. */
  acked: Zxid = ZERO
  /** The history it must hold to acknowledge NEWLEADER. */
  syncedAt: Zxid = ZERO
  /**
   * The leader's last proposal when the learner joined the broadcast. Writes that the learner sent over an earlier link
   * are not later than this.
   */
  joinedAt: Zxid = ZERO
  /** Monotonic time of its last message, and the last ping it answered. */
  heardAt: number
  pong = 0
  /** The last mark at which its state was the leader's, and the first at which it was not (Z31). */
  agreedAt: Zxid | undefined
  differsAt: Zxid | undefined
  /** The first ping sent after it had promised this epoch over this link; undefined when it has not. */
  promisedBefore: number | undefined
  /** Its disk is fresh. It counts only when it has this leader's history (Z29). */
  fresh = false
  /** For a learner with a fresh disk: the ping whose answers prove that this peer still led after the learner came. */
  proof: number | undefined
  /**
   * Its state is known to be wrong. It logs and acknowledges, but serves no clients. It gets a snapshot when a quorum
   * can do without it.
   */
  setAside = false

  constructor(peer: PeerId, link: LinkId, role: MemberRole, acceptedEpoch: number, now: number) {
    this.peer = peer
    this.link = link
    this.role = role
    this.acceptedEpoch = acceptedEpoch
    this.heardAt = now
  }

  /**
   * It gets proposals and acknowledges them. The quorum decides whether that counts: where the voters may change,
   * observers do so too, and a promotion changes nothing between them and their leader.
   */
  get votes(): boolean {
    return this.role === 'participant'
  }

  /** Whether its pongs count for the quorum that follows this leader. */
  get counts(): boolean {
    return this.votes && !this.fresh && this.has('accepted')
  }

  has(stage: LearnerStage): boolean {
    return order.indexOf(this.stage) >= order.indexOf(stage)
  }
}
