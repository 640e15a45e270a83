/**
 * All messages between two peers, election included. They are plain data. codec/message-codec.ts has the bytes.
 * - One link carries all of them in order.
 * - The relationship of a leader and a learner ends with its link. So an old message is never taken for a newer one.
 */

import type { RefusalCode } from '../errors.js'
import type { PeerId, SessionId } from '../ids.js'
import type { Electorate, MemberRole } from '../members/ensemble-config.js'
import type { Identities } from '../tree/acl.js'
import type { StateDigest, StateMark } from '../tree/digest.js'
import type { Zxid } from '../zxid.js'
import type { FormerLists } from './log-summary.js'
import type { Proposal } from './proposal.js'
import type { ForwardableRequest } from './request.js'

export type RoleName = 'looking' | 'following' | 'leading' | 'observing'

/** Fast leader election: the sender's state and its vote. */
export interface Notification {
  readonly kind: 'notification'
  /** 'repairing': looking, with a damaged history. Its vote does not count (E7). */
  readonly role: RoleName | 'repairing'
  /** The vote: the candidate, with its last zxid and current epoch. */
  readonly leader: PeerId
  readonly zxid: Zxid
  readonly epoch: number
  /** The sender's logical clock. */
  readonly round: number
  /**
   * The sender has never taken a leader's history: its disk is new or wiped. It counts in no quorum, except as `blank`
   * says (Z29).
   */
  readonly fresh?: true
  /**
   * The sender's log and tree are empty. If this is so for all voters, it is the ensemble's first start, and all count.
   */
  readonly blank?: true
  /** An operator has declared that the ensemble starts again from the sender's data. */
  readonly origin?: true
  /** The epoch that a blank voter has accepted, if that is above its current one. A founder accepts it too. */
  readonly promised?: number
  /**
   * The former member lists that the sender knows, as of its current epoch. Absent from fresh disks and earlier
   * releases.
   */
  readonly lists?: FormerLists
  /** In place of `lists`, where the log has the member list: see `Vote`. A leader names those in force now. */
  readonly electorates?: readonly Electorate[]
}

/** learner → leader: I follow (or observe) you. ZooKeeper's FOLLOWERINFO / OBSERVERINFO. */
export interface LearnerInfo {
  readonly kind: 'learnerInfo'
  /** A voter that is being repaired observes until it is whole. */
  readonly role: MemberRole
  readonly acceptedEpoch: number
}
/** leader → learner: the new epoch. LEADERINFO; NEWEPOCH in the paper. */
export interface LeaderInfo {
  readonly kind: 'leaderInfo'
  readonly epoch: number
}
/** learner → leader: epoch accepted; here is my history's end. ACKEPOCH. */
export interface AckEpoch {
  readonly kind: 'ackEpoch'
  readonly currentEpoch: number
  readonly lastZxid: Zxid
  /** False for an answer that counts in no quorum: the epoch was accepted before, or the disk is fresh. */
  readonly counted: boolean
  /**
   * The learner's state is known to be wrong, but its log is sound. It needs a snapshot when a quorum can do without it
   * (Z31).
   */
  readonly setAside?: true
}
/** leader → learner: what follows continues your log right after `after`, your last zxid. */
export interface Diff {
  readonly kind: 'diff'
  readonly after: Zxid
}
/**
 * leader → learner: remove the entries after `after`, or after your last entry before it. Then say with another
 * `ackEpoch` where your log ends. The leader may have entries of an epoch that the learner has only begun.
 */
export interface Truncate {
  readonly kind: 'truncate'
  readonly after: Zxid
}
/** leader → learner: the committed tree at `zxid` follows in chunks, then the log after it. */
export interface SnapshotBegin {
  readonly kind: 'snapshotBegin'
  readonly zxid: Zxid
  readonly time: number
  readonly digest: StateDigest
}
/** Goes from store to store; the core never sees one. At most 256 KiB. */
export interface SnapshotChunk {
  readonly kind: 'snapshotChunk'
  readonly bytes: Uint8Array
}
export interface SnapshotEnd {
  readonly kind: 'snapshotEnd'
}
/** leader → voter: log this. Used in synchronisation and in broadcast. */
export interface ProposalMessage {
  readonly kind: 'proposal'
  readonly proposal: Proposal
}
/** leader → observer: this is committed. INFORM. */
export interface Inform {
  readonly kind: 'inform'
  readonly proposal: Proposal
}
/** leader → learner: that was my history, up to `zxid`. NEWLEADER. */
export interface NewLeader {
  readonly kind: 'newLeader'
  readonly epoch: number
  readonly zxid: Zxid
  /** Member lists whose quorums this epoch still needs; left out when the present one is in effect. */
  readonly former?: readonly Electorate[]
}
/** learner → leader: your history is on my disk, and so is your epoch. ACK of NEWLEADER. */
export interface AckNewLeader {
  readonly kind: 'ackNewLeader'
  readonly epoch: number
}
/** leader → learner: a quorum has my history; serve. UPTODATE. */
export interface UpToDate {
  readonly kind: 'upToDate'
  readonly committed: Zxid
}
/** voter → leader: my log is durable up to here (cumulative). */
export interface Ack {
  readonly kind: 'ack'
  readonly zxid: Zxid
}
/** leader → voter: committed up to here (cumulative). */
export interface Commit {
  readonly kind: 'commit'
  readonly zxid: Zxid
}
export interface Ping {
  readonly kind: 'ping'
  /** Counts up; the pong repeats it. */
  readonly number: number
  /**
   * The last ping that both a quorum and this learner have answered. What the learner reported with that pong is safe.
   */
  readonly heard: number
}
export interface Pong {
  readonly kind: 'pong'
  readonly number: number
  /** Sessions whose clients were heard since the last pong. */
  readonly touched: readonly SessionId[]
  /** The digest of this learner's state at its last mark (Z31). */
  readonly mark?: StateMark
}
/**
 * leader → learner: your state at `zxid` differs from mine, so serve no clients (Z31).
 * - `judged` is true: more voters have my state than another. Yours is wrong until you have a snapshot.
 * - `judged` is false: it is undecided which state is wrong.
 */
export interface Diverged {
  readonly kind: 'diverged'
  readonly zxid: Zxid
  readonly judged: boolean
}
/** learner → leader: a client's write. REQUEST. */
export interface ForwardedRequest {
  readonly kind: 'request'
  readonly session: SessionId
  readonly cxid: number
  readonly identities: Identities
  /** Its session is one of the sender's own (session/local-sessions.ts). */
  readonly local?: true
  readonly request: ForwardableRequest
}
/** leader → learner: this request got no zxid and never will. */
export interface Refused {
  readonly kind: 'refused'
  readonly session: SessionId
  readonly cxid: number
  readonly code: RefusalCode
}
/** leader → learner: everything up to `zxid` was committed when a quorum confirmed my epoch. SYNC. */
export interface Synced {
  readonly kind: 'synced'
  readonly session: SessionId
  readonly cxid: number
  readonly zxid: Zxid
}
/** learner → leader: a client wants to go on with this session here. REVALIDATE. */
export interface Revalidate {
  readonly kind: 'revalidate'
  readonly session: SessionId
  readonly password: Uint8Array
}
export interface Revalidated {
  readonly kind: 'revalidated'
  readonly session: SessionId
  readonly valid: boolean
  /** The leader's last proposal: writes of this session up to here were sent through another peer. */
  readonly proposed: Zxid
}

export type PeerMessage =
  | Notification
  | LearnerInfo
  | LeaderInfo
  | AckEpoch
  | Diff
  | Truncate
  | SnapshotBegin
  | SnapshotChunk
  | SnapshotEnd
  | ProposalMessage
  | Inform
  | NewLeader
  | AckNewLeader
  | UpToDate
  | Ack
  | Commit
  | Ping
  | Pong
  | Diverged
  | ForwardedRequest
  | Refused
  | Synced
  | Revalidate
  | Revalidated
