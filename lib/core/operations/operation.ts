/**
 * The parts of an operation. One file per operation holds them side by side:
 * - `prepare`, on the leader: checks the request against the pending state, makes every choice, returns the txn.
 * - `apply`, on every replica: applies the txn, without a choice.
 * - `answer`, for a read, on the connected peer.
 * A failed check is an error txn: it takes a zxid like any other write.
 * operations.ts is the table of all operations. The pipeline uses it by preparation.ts, apply-txn.ts and
 * answer-read.ts.
 */

import type { ReplyCode } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import type { Member } from '../../model/members/ensemble-config.js'
import type { LoggedList } from '../../model/members/member-list.js'
import type {
  AddWatchMode,
  ReadRequest,
  RemoveWatchType,
  SetWatchesRequest,
  WriteRequest,
} from '../../model/messages/request.js'
import { errorResponse, type Response } from '../../model/messages/response.js'
import type { ErrorTxn, Txn } from '../../model/messages/txn.js'
import type { Identities } from '../../model/tree/acl.js'
import type { TreeChange } from '../../model/tree/tree-change.js'
import type { Zxid } from '../../model/zxid.js'
import type { Replica } from '../replica.js'
import type { Access } from '../tree/access.js'
import type { Quotas } from '../tree/quotas.js'
import type { TreeOverlay } from '../tree/tree-overlay.js'
import type { PendingSessions } from './pending-sessions.js'

/** The session and the identities that a request comes from. */
export interface Requester {
  readonly session: SessionId
  readonly identities: Identities
  /** Only the client's own peer knows the session. */
  readonly local?: boolean | undefined
}

/** The leader's limits and options for writes. */
export interface PreparationLimits {
  /** The rest of ACL_GROWTH_MAX in a multi. */
  readonly aclGrowthMax?: number
  /** Maximum bytes of data in one request, all steps of a multi together. */
  readonly dataBytesMax: number
  /** Whether TTL znodes may be made. */
  readonly extendedTypesEnabled: boolean
  /** Whether every linked peer can read this txn. An unreadable txn is never proposed. */
  readonly isReadable: (txn: Txn) => boolean
  /** Whether writes over a hard quota limit are refused. */
  readonly enforceQuota: boolean
  /** Undefined unless the members may be changed. */
  readonly members?: LeaderMembers | undefined
  /** Whether a client's reconfig must leave two participants. */
  readonly standaloneEnabled?: boolean
}

/** What a leader knows of its members. */
export interface LeaderMembers {
  /** The list in force: the last one proposed. */
  readonly list: LoggedList
  /** The change that made it is not committed yet. */
  readonly isChanging: boolean
  /** The leader has a vote under it. */
  readonly isVoter: boolean
  /** Whether a quorum of these members holds the leader's history and answers. */
  hasQuorumOf(members: readonly Member[]): boolean
  /**
   * Whether all peers can read a txn with these members. Until the first such txn, a member without a link may come back
   * with an earlier release. So that txn must remove it, or wait for it.
   */
  mayLog(members: readonly Member[]): boolean
  newFounding(): string
}

export interface PrepareContext {
  readonly overlay: TreeOverlay
  readonly sessions: PendingSessions
  readonly access: Access
  readonly limits: PreparationLimits
  /** Of the applied state, without pending writes. */
  readonly quotas: Quotas
  /** Warns the operator. */
  readonly report: (message: string) => void
  readonly requester: Requester
  /** The zxid that the txn is about to get. */
  readonly zxid: Zxid
}

export interface ApplyContext {
  readonly replica: Replica
  readonly zxid: Zxid
  readonly time: number
  /** The changes of this txn to the tree so far, in order. They fire the watches. */
  readonly changes: TreeChange[]
}

/** What the watch registry offers for one client. */
export interface Watches {
  watchData(path: string): void
  watchExist(path: string): void
  watchChild(path: string): void
  addPersistent(path: string, mode: AddWatchMode): void
  /** False if nothing matched. */
  remove(path: string, type: RemoveWatchType): boolean
  has(path: string, type: RemoveWatchType): boolean
  /** Registers the watches again, and sends the missed events that `mayRead` allows. */
  restore(
    request: SetWatchesRequest,
    look: (path: string) => Seen | undefined,
    mayRead: (path: string) => boolean,
  ): void
}
export interface Seen {
  readonly czxid: Zxid
  readonly mzxid: Zxid
  readonly pzxid: Zxid
}

export interface ReadContext {
  readonly replica: Replica
  readonly session: SessionId
  readonly access: Access
  readonly identities: Identities
  readonly watches: Watches
  /** Maximum bytes of an answer; see answer-size.ts. */
  readonly answerBytesMax: number
}

/** In place of an answer that would be longer than `answerBytesMax`. */
export const ANSWER_TOO_LARGE = 'ANSWER_TOO_LARGE'
export type Answer<R extends Response = Response> = R | typeof ANSWER_TOO_LARGE

export interface WriteOperation<R extends WriteRequest> {
  readonly kind: 'write'
  /**
   * Can make the tree larger, so it is refused while disk space is low. A multi needs space if one of its steps does.
   */
  readonly needsSpace: boolean
  prepare(request: R, context: PrepareContext): Txn
}
/** A write with a txn of its own, whose kind is that of the request. */
export interface AppliedOperation<R extends WriteRequest, T extends Txn> extends WriteOperation<R> {
  apply(txn: T, context: ApplyContext): Response
}
export interface ReadOperation<R extends ReadRequest> {
  readonly kind: 'read'
  answer(request: R, context: ReadContext): Answer
}
/** Neither a read nor a write: it only waits for its place in the order (sync). */
export interface BarrierOperation {
  readonly kind: 'barrier'
}

export function errorTxn(code: ReplyCode): ErrorTxn {
  return { kind: 'error', code }
}

/** UNIMPLEMENTED in place of a txn that a linked peer cannot read. */
export function readableTxn<T extends Txn>(txn: T, { isReadable }: PreparationLimits): T | ErrorTxn {
  return isReadable(txn) ? txn : errorTxn('UNIMPLEMENTED')
}

/** The znode is missing. Applying answers this for a txn that does not fit the tree (a replay over a newer state). */
export const NO_NODE = errorResponse('NO_NODE')
