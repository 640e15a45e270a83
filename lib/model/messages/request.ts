/**
 * The requests of a client, as immutable values. core/operations/ has one file for each.
 * The core owns the data of a request: the caller must not change it afterwards.
 */

import type { ReplyCode } from '../errors.ts'
import type { MemberChange } from '../members/member-list.ts'
import type { Acl, Identities } from '../tree/acl.ts'
import type { CreateMode, Lifetime } from '../tree/create-mode.ts'
import type { SessionRecord } from '../tree/session-record.ts'
import type { Zxid } from '../zxid.ts'
import type { TraceContext } from './trace-context.ts'

/** −1 matches every version. */
export const ANY_VERSION = -1

/** A request that can carry a trace context to the leader. A step of a multi has none. */
interface Traceable {
  readonly trace?: TraceContext | undefined
}

/** A write of znodes. A step of a multi has no flag. */
interface Flagged extends Traceable {
  /**
   * Only the client's own peer reads it. False: the answer need not wait for the store. True: the client waits for the
   * store by itself, as an embedded one always does. Without it, the peer holds the answer back.
   */
  readonly durable?: boolean | undefined
}

export interface CreateRequest extends Flagged {
  readonly kind: 'create'
  readonly path: string
  readonly data: Uint8Array | null
  readonly acl: Acl
  readonly mode: CreateMode
  /** ZooKeeper: createContainer, createTTL. Left out: create. */
  readonly lifetime?: Lifetime | undefined
}
export interface DeleteRequest extends Flagged {
  readonly kind: 'delete'
  readonly path: string
  readonly version: number
}
export interface SetDataRequest extends Flagged {
  readonly kind: 'setData'
  readonly path: string
  readonly data: Uint8Array | null
  readonly version: number
}
export interface SetAclRequest extends Flagged {
  readonly kind: 'setAcl'
  readonly path: string
  readonly acl: Acl
  /** Compared with aversion. */
  readonly version: number
}
/** Only inside a multi; alone it is refused (ZOOKEEPER-2623). */
export interface CheckRequest {
  readonly kind: 'check'
  readonly path: string
  readonly version: number
  /** What a transaction has read of the znode. If it has changed since, the check fails with BAD_VERSION. */
  readonly read?: ObservedState | undefined
}
/** `zxid` is the mzxid for the data and the pzxid for the list of children. It does not matter for a missing znode. */
export interface ObservedState {
  readonly of: 'data' | 'children' | 'absence'
  readonly zxid: Zxid
}
export type MultiStep = CreateRequest | DeleteRequest | SetDataRequest | CheckRequest
export interface MultiRequest extends Flagged {
  readonly kind: 'multi'
  readonly steps: readonly MultiStep[]
}
export interface SyncRequest extends Traceable {
  readonly kind: 'sync'
  readonly path: string
}
/** A peer makes it when a client attaches. A client never sends it. The password has 16 random bytes. */
export interface CreateSessionRequest extends SessionRecord {
  readonly kind: 'createSession'
}
export interface CloseSessionRequest {
  readonly kind: 'closeSession'
}
/** The leader makes it for an expired container or TTL znode. ZooKeeper: deleteContainer. */
export interface ReapRequest {
  readonly kind: 'reap'
  readonly path: string
  /** The mzxid of the znode that the leader examined. If it differs, the znode stays. */
  readonly mzxid: Zxid
}
/** Answered with the data of `/zookeeper/config`. */
export interface ReconfigRequest extends Traceable {
  readonly kind: 'reconfig'
  /** Earlier releases forward none. */
  readonly change?: MemberChange
}

/**
 * A request of a ZooKeeper client that no other kind can express: an unknown create flag, or an invalid body.
 * It is refused with `code` and takes a zxid, like every write that fails.
 */
export interface InvalidRequest {
  readonly kind: 'invalid'
  readonly code: ReplyCode
}

interface WatchableRead<Kind> {
  readonly kind: Kind
  readonly path: string
  readonly watch: boolean
}
export type ExistsRequest = WatchableRead<'exists'>
export type GetDataRequest = WatchableRead<'getData'>
export type GetChildrenRequest = WatchableRead<'getChildren'>
export interface GetAclRequest {
  readonly kind: 'getAcl'
  readonly path: string
}
/** The ephemerals of this session whose path begins with `prefix`. All of them for `/` or an empty prefix. */
export interface GetEphemeralsRequest {
  readonly kind: 'getEphemerals'
  readonly prefix: string
}
/** The number of znodes below `path`. ZooKeeper: getAllChildrenNumber. */
export interface CountDescendantsRequest {
  readonly kind: 'countDescendants'
  readonly path: string
}
export type ReadStep = GetDataRequest | GetChildrenRequest
/** Several reads of the same state. Their `watch` is ignored. */
export interface MultiReadRequest {
  readonly kind: 'multiRead'
  readonly steps: readonly ReadStep[]
}
export interface WhoAmIRequest {
  readonly kind: 'whoAmI'
}

export type AddWatchMode = 'persistent' | 'persistentRecursive'
export interface AddWatchRequest {
  readonly kind: 'addWatch'
  readonly path: string
  readonly mode: AddWatchMode
  /** Asks for `siblings` in the event `deleted` of a persistent watch. ZooKeeper's protocol does not carry it. */
  readonly wantsSiblings?: boolean
}
export type RemoveWatchType = 'children' | 'data' | 'any' | 'persistent' | 'persistentRecursive'
export interface RemoveWatchesRequest {
  readonly kind: 'removeWatches'
  readonly path: string
  readonly type: RemoveWatchType
}
/** Checks that a watch exists that `removeWatches` would remove. */
export interface CheckWatchesRequest {
  readonly kind: 'checkWatches'
  readonly path: string
  readonly type: RemoveWatchType
}
/**
 * Registers the watches again after a reconnect, and reports what the client missed.
 * `since` is the last zxid that the client saw.
 */
export interface SetWatchesRequest {
  readonly kind: 'setWatches'
  readonly since: Zxid
  readonly data: readonly string[]
  readonly exist: readonly string[]
  readonly child: readonly string[]
  readonly persistent: readonly string[]
  readonly persistentRecursive: readonly string[]
}
export interface PingRequest {
  readonly kind: 'ping'
}
/** A peer makes it after verifying an `auth`, to add these identities to the client's. A client never sends it. */
export interface AuthenticatedRequest {
  readonly kind: 'authenticated'
  readonly identities: Identities
}
/**
 * An identity that a client claims, with a secret as proof.
 * The connected peer verifies the secret and then zeroes it. The secret reaches no core, log or other peer.
 */
export interface AuthRequest {
  readonly kind: 'auth'
  readonly scheme: string
  readonly auth: Uint8Array
}

/** Prepared by the leader, replicated, applied by every replica. */
export type WriteRequest =
  | CreateRequest
  | DeleteRequest
  | SetDataRequest
  | SetAclRequest
  | CheckRequest
  | MultiRequest
  | CreateSessionRequest
  | CloseSessionRequest
  | ReapRequest
  | ReconfigRequest
  | InvalidRequest

/** Answered by the connected peer from its own replica. */
export type ReadRequest =
  | ExistsRequest
  | GetDataRequest
  | GetChildrenRequest
  | GetAclRequest
  | GetEphemeralsRequest
  | CountDescendantsRequest
  | MultiReadRequest
  | WhoAmIRequest
  | AddWatchRequest
  | RemoveWatchesRequest
  | CheckWatchesRequest
  | SetWatchesRequest
  | PingRequest
  | AuthenticatedRequest

/** Reads without any effect when `watch` is false. */
export type LookUpRequest = ExistsRequest | GetDataRequest | GetChildrenRequest

export type Request = WriteRequest | ReadRequest | SyncRequest
/** The requests that a learner forwards to its leader. */
export type ForwardableRequest = Exclude<WriteRequest, ReapRequest> | SyncRequest
export type RequestKind = Request['kind']

/** The requests that a client may send to its peer. */
export type ClientRequest = Request | AuthRequest

const traceableKinds = ['create', 'delete', 'setData', 'setAcl', 'multi', 'sync', 'reconfig'] as const
const traceable: ReadonlySet<string> = new Set(traceableKinds)
export type TraceableRequest = Extract<Request, { readonly kind: (typeof traceableKinds)[number] }>

export function isTraceable(request: ClientRequest): request is TraceableRequest {
  return traceable.has(request.kind)
}

export type ZnodeWrite = CreateRequest | DeleteRequest | SetDataRequest | SetAclRequest | MultiRequest

export function isZnodeWrite(request: ClientRequest): request is ZnodeWrite {
  const { kind } = request
  return kind === 'setData' || kind === 'create' || kind === 'delete' || kind === 'multi' || kind === 'setAcl'
}

/** The trace context of a request, if it has one. */
export function traceOf(request: ClientRequest): TraceContext | undefined {
  return (request as Traceable).trace
}

/** False for a look-up that sets a watch. */
export function isLookUp(request: ClientRequest): request is LookUpRequest {
  return 'watch' in request && !request.watch
}
