/** The state that the phases of one leadership share. It ends with the leadership, so nothing stale survives a role. */
import type { PeerId } from '../../model/ids.js'
import type { Quorum } from '../quorum/quorum.js'
import type { EpochKeeper } from './epochs.js'
import type { LearnerProgress } from './learner-progress.js'
import type { StateMarks } from './state-marks.js'
import type { ZabEvents, ZabPort } from './zab-dependencies.js'
import type { History } from './zab-log.js'

/** What a leadership begins with. */
export interface LeadershipSetup {
  readonly self: PeerId
  /** It changes with each member list that this leader proposes: never keep it. */
  readonly quorum: Quorum
  readonly port: ZabPort
  readonly events: ZabEvents
  readonly epochs: EpochKeeper
  readonly history: History
  readonly marks: StateMarks
  /**
   * No voter has any history, so fresh disks count. Otherwise a fresh disk counts when it has this leader's history
   * (Z29).
   */
  readonly firstStart: boolean
  /** The voters may change, so a learner without a vote may have had one. */
  readonly reconfigurable: boolean
  /** Whether the voter's last notification says that its disk is fresh. */
  isFresh(voter: PeerId): boolean
}

export interface Leadership extends LeadershipSetup {
  readonly learners: Map<PeerId, LearnerProgress>
  /** The new epoch; zero until discovery has chosen it. */
  epoch: number
  /** A quorum holds this leader's history: it may commit (Z2). */
  established: boolean
  /** This leader has applied that history, so it can check requests. Learners may serve. */
  caughtUp: boolean
  /** This peer is a quorum by itself. */
  readonly isAlone: boolean
  /** Ends this leadership. */
  stepDown(reason: string): void
  /** Ends the relationship with one learner. */
  drop(learner: LearnerProgress, reason: string): void
}
