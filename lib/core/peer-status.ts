import type { LinkId, PeerId, SessionId } from '../model/ids.ts'
import type { DynamicConfig } from '../model/members/member-list.ts'
import type { RoleName } from '../model/messages/messages.ts'
import type { Zxid } from '../model/zxid.ts'

export type HandoverCause = 'slow-log' | 'low-disk' | 'full-heap' | 'stalls' | 'damaged-checkpoint'

/** The phase of Zab that a peer is in. It serves only in `broadcast`. */
export type PeerPhase = 'election' | 'discovery' | 'synchronization' | 'broadcast'

/** The status of a peer. The host is notified of every change except those of the zxids, which it polls. */
export interface PeerStatus {
  readonly peer: PeerId
  readonly role: RoleName
  readonly phase: PeerPhase
  /** Known once this peer leads or follows. */
  readonly leader: PeerId | undefined
  /** The epoch of this peer's leader, or its own current epoch while it is looking. */
  readonly epoch: number
  /**
   * True in the broadcast phase, once this peer has applied what was committed when it joined. It accepts writes, and
   * its reads are current within the usual bounds.
   */
  readonly serving: boolean
  /**
   * This process was paused, and its leader has not confirmed its leadership since (C20). Reads wait until it has, and
   * `serving` is false.
   */
  readonly confirming: boolean
  /** This peer has no leader, and serves reads to clients that accept read-only mode. */
  readonly readOnly: boolean
  /**
   * This peer's state digest differs from the ensemble's. It serves no clients until it has installed a snapshot or its
   * state is confirmed as correct (Z31).
   */
  readonly diverged: boolean
  /** This peer's log was damaged. It does not vote or serve clients until it has synced with a leader. */
  readonly repairing: boolean
  /** Voters known to be in that state, this peer included. */
  readonly damagedVoters: readonly PeerId[]
  /** It is `repairing` only because its files are a copy. Its log is intact, but may be old. */
  readonly abstainsAsCopy: boolean
  /** This peer has handed the leadership over, and is ineligible for a while. */
  readonly isIneligible: boolean
  /** Why it last did so. */
  readonly handoverCause: HandoverCause | undefined
  /** Voters known to have never synced with a leader, this peer included. They count only at bootstrap (Z29). */
  readonly unsyncedVoters: readonly PeerId[]
  /** What blocks the bootstrap. Undefined once this peer has synced or has a leader. */
  readonly firstStartWait: FirstStartWait | undefined
  /** What blocks a changed static configuration. Undefined once it is in effect, or when no voter is missing. */
  readonly listChangeWait: ListChangeWait | undefined
  /** The links on which an answer is overdue. The host tries whether a new connection does better (L20). */
  readonly silentLinks: readonly LinkId[]
  /** The active configuration: the last in this peer's log, committed or not, or else the static one. */
  readonly list: DynamicConfig
  /** The last applied configuration, or else the static one, whose version is zero. */
  readonly appliedList: DynamicConfig
  /** Last proposal in this peer's log, last known to be committed, last applied. */
  readonly logged: Zxid
  readonly committed: Zxid
  readonly applied: Zxid
  /** The last entry that is both committed and on this peer's disk. The store keeps it for the next start (D11). */
  readonly commitPoint: Zxid
  /** This peer has not yet applied what it knew to be committed at its start. */
  readonly replaying: boolean
}

/** The status of an established leader. */
export interface LeadershipStatus {
  /** The numbers of voters and observers that are synced and receive the broadcast. */
  readonly followers: number
  readonly observers: number
  /** Each peer that is linked to this leader as a learner, member or not, with the end of its durable log. */
  readonly learners: readonly { readonly peer: PeerId; readonly acked: Zxid; readonly pong: number }[]
  /** The number of the last ping. A learner's `pong` is that of the last one which it has answered. */
  readonly ping: number
  /** Syncs that wait for earlier proposals. */
  readonly pendingSyncs: number
  /** Monotonic time at which it was established. */
  readonly since: number
  /**
   * The monotonic deadlines at which sessions expire unless they are touched, in no particular order. Iterating costs
   * time in proportion to the number of sessions.
   */
  readonly deadlines: Iterable<readonly [at: number, sessions: ReadonlySet<SessionId>]>
}

/** What this peer knows of a linked member, or of itself (liveness/liveness.ts). */
export interface MemberLiveness {
  /** The time since it was last heard. */
  readonly silentMs: number
  /** It has been asked for a sign of life, and has not answered. */
  readonly isAsked: boolean
  /** It has been silent for longer than a healthy member would be. */
  readonly isSilent: boolean
  /** It keeps up with this peer's leader, and acknowledges proposals. So it could vote. */
  readonly caughtUp: boolean
  /** By its last notification, it suspects its leader. */
  readonly suspects?: true
}

/** What blocks the bootstrap. Ids are in ascending order. */
export interface FirstStartWait {
  /** Voters that have sent no notification. */
  readonly unheard: readonly PeerId[]
  /** Voters that have, or may have, data that a bootstrap would lose. */
  readonly holding: readonly PeerId[]
  /** Members that were declared the origin. There may be only one. */
  readonly origins: readonly PeerId[]
}

/** A changed static configuration also needs a quorum of the former voters. Ids are in ascending order. */
export interface ListChangeWait {
  /** The voters of the previous configuration. */
  readonly former: readonly PeerId[]
  /** Former voters that are still members but unreachable. Enough of them must connect. */
  readonly missing: readonly PeerId[]
  /**
   * Whether the new configuration contains a quorum of the former voters. If not, waiting does not help, unless another
   * member knows a later configuration.
   */
  readonly possible: boolean
  /** Present if too many voters were added in one step: those without data, without which there is no quorum. */
  readonly added?: readonly PeerId[]
}

/** Ignores the zxids, `replaying`, `isIneligible` and `handoverCause`, which the host polls. */
export function sameStatus(a: PeerStatus, b: PeerStatus): boolean {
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
    a.abstainsAsCopy === b.abstainsAsCopy &&
    a.list === b.list &&
    a.appliedList === b.appliedList &&
    sameIds(a.damagedVoters, b.damagedVoters) &&
    sameIds(a.unsyncedVoters, b.unsyncedVoters) &&
    sameIds(a.silentLinks, b.silentLinks) &&
    (a.firstStartWait === b.firstStartWait || keyOf(a.firstStartWait) === keyOf(b.firstStartWait)) &&
    (a.listChangeWait === b.listChangeWait || `${a.listChangeWait?.missing}` === `${b.listChangeWait?.missing}`)
  )
}

function sameIds(a: readonly number[], b: readonly number[]): boolean {
  return a === b || `${a}` === `${b}`
}

function keyOf(wait: FirstStartWait | undefined): string {
  return wait === undefined ? '' : `${wait.unheard};${wait.holding};${wait.origins}`
}
