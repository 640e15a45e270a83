import type { PeerId, SessionId } from '../model/ids.js'
import type { LoggedList } from '../model/members/member-list.js'
import type { RoleName } from '../model/messages/messages.js'
import type { Zxid } from '../model/zxid.js'

export type PeerPhase = 'election' | 'discovery' | 'synchronization' | 'broadcast'

/** The status of a peer. The host is told when it changes, except for the zxids, which are read on request. */
export interface PeerStatus {
  readonly peer: PeerId
  readonly role: RoleName
  readonly phase: PeerPhase
  /** Known once this peer leads or follows. */
  readonly leader: PeerId | undefined
  /** Epoch of the leadership this peer is part of; the current epoch while it is looking. */
  readonly epoch: number
  /**
   * True in broadcast, once this peer has applied what was committed at its beginning. It takes writes, and its reads
   * are current within the usual bounds.
   */
  readonly serving: boolean
  /**
   * This process stood still, and its leader has not yet confirmed that it still leads (C20). Reads wait until then, and
   * `serving` is false.
   */
  readonly confirming: boolean
  /** True while this peer has no leader and answers reads of clients that accept that. */
  readonly readOnly: boolean
  /**
   * The state of this peer differs from the ensemble's. It serves no clients until it has a snapshot, or is found to be
   * right (Z31).
   */
  readonly diverged: boolean
  /**
   * The history of this peer was damaged. It does not vote or serve clients until a leader has brought it up to date.
   */
  readonly repairing: boolean
  /** Voters known to be in that state, this peer included. */
  readonly damagedVoters: readonly PeerId[]
  /** The log of this peer was too slow to lead. It does not stand for election for a while. */
  readonly standsAside: boolean
  /**
   * Voters that have never taken a leader's history, as far as known, this peer included. They count only at the first
   * start (Z29).
   */
  readonly freshVoters: readonly PeerId[]
  /** What a first start waits for. Undefined once this peer has a history or a leader. */
  readonly firstStartWait: FirstStartWait | undefined
  /** What a changed member list waits for. Undefined once it is in effect, or when no voter is missing. */
  readonly listChangeWait: ListChangeWait | undefined
  /** The member list in force: the last in this peer's log, committed or not, or else that of its options. */
  readonly list: LoggedList
  /** The last list that is applied, or else that of the options, whose version is zero. */
  readonly appliedList: LoggedList
  /** Last proposal in this peer's log, last known to be committed, last applied. */
  readonly logged: Zxid
  readonly committed: Zxid
  readonly applied: Zxid
}

/** The status of an established leader. */
export interface LeadershipStatus {
  /** Voters and observers that have the whole history and get every new entry. */
  readonly followers: number
  readonly observers: number
  readonly learners: readonly LearnerStatus[]
  /** Syncs that wait for earlier proposals. */
  readonly pendingSyncs: number
  /** Monotonic time at which it was established. */
  readonly since: number
  /**
   * The monotonic times at which sessions end unless their clients are heard, in no particular order. Read it only on
   * request: it is as long as the number of sessions.
   */
  readonly deadlines: Iterable<readonly [at: number, sessions: ReadonlySet<SessionId>]>
}

/** A peer that is linked to its leader, member or not. */
export interface LearnerStatus {
  readonly peer: PeerId
  /** It has the whole history and a sound state, and acknowledges new entries. It could vote. */
  readonly inStep: boolean
  /** The end of its durable log. */
  readonly acked: Zxid
  /** Monotonic time of its last message. */
  readonly heardAt: number
  readonly protocol: number
}

/** What a first start waits for. It waits for nothing when all lists are empty. Ids are in ascending order. */
export interface FirstStartWait {
  /** Voters that have not been heard. */
  readonly unheard: readonly PeerId[]
  /** Voters that have, or may have, data that a first start must not ignore. */
  readonly holding: readonly PeerId[]
  /** Members that were declared the origin. There may be only one. */
  readonly origins: readonly PeerId[]
}

/** A changed member list also needs a quorum of the former voters. Ids are in ascending order. */
export interface ListChangeWait {
  /** The voters of the list before. */
  readonly former: readonly PeerId[]
  /** Former voters that are in the present list and were not heard. Enough of them must come. */
  readonly missing: readonly PeerId[]
  /**
   * Whether the present list contains a quorum of the former voters. If not, waiting does not help, unless another
   * member knows a later list.
   */
  readonly possible: boolean
}

/** Ignores the zxids and `standsAside`, which are read on request. */
export function saysTheSame(a: PeerStatus, b: PeerStatus): boolean {
  return (
    a.role === b.role &&
    a.phase === b.phase &&
    a.leader === b.leader &&
    a.epoch === b.epoch &&
    a.serving === b.serving &&
    a.confirming === b.confirming &&
    a.readOnly === b.readOnly &&
    a.diverged === b.diverged &&
    a.repairing === b.repairing &&
    a.list === b.list &&
    a.appliedList === b.appliedList &&
    sameIds(a.damagedVoters, b.damagedVoters) &&
    sameIds(a.freshVoters, b.freshVoters) &&
    (a.firstStartWait === b.firstStartWait || saidOf(a.firstStartWait) === saidOf(b.firstStartWait)) &&
    `${a.listChangeWait?.missing}` === `${b.listChangeWait?.missing}`
  )
}

function sameIds(a: readonly PeerId[], b: readonly PeerId[]): boolean {
  return a === b || (a.length === b.length && a.every((id, at) => id === b[at]))
}

function saidOf(wait: FirstStartWait | undefined): string {
  return wait === undefined ? '' : `${wait.unheard};${wait.holding};${wait.origins}`
}
