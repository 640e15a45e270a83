/**
 * A client's interface to a replica: an embedded peer (host/clients/local-channel.ts) or a server (zookeeper/client/).
 *
 * - An attachment is a session's binding to one peer. The client reaches the replica only through this interface.
 * - The receiver is called from one FIFO per attachment, each call in its own microtask. So the application sees an
 *   awaited reply before a later event.
 * - The receiver is not called after `detached`.
 * - Identities belong to the attachment, not to the session: see `ChannelAttachment.send`.
 */

import type { ErrorCode, Outcome } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import type { ClientRequest, LookUpRequest } from '../../model/messages/request.ts'
import type { Response, ResponseAt } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import type { SharedMirrors } from './shared-mirrors.ts'
import type { FollowOptions, SubtreeFeedReceiver } from './subtree-feed.ts'
import type { UpdateLocks } from './update-locks.ts'
import type { ChannelHistory } from './znode-history.ts'

export interface ChannelEvent extends WatchEvent {
  /**
   * For an event that the channel detected by a read: the zxid of that read. Later replies with a smaller zxid may
   * lack the change. @default every later reply reflects it
   */
  readonly readAt?: Zxid
}

export interface ChannelReceiver {
  attached(session: {
    readonly session: SessionId
    readonly password: Uint8Array
    readonly timeoutMs: number
    /** True without a leader. The peer then serves only reads, and ends the attachment once there is a leader. */
    readonly readOnly?: boolean | undefined
  }): void
  /** Replies come in the order of the requests. */
  reply(cxid: number, zxid: Zxid, response: Response): void
  /** This request gets no reply. */
  failed(cxid: number, code: ErrorCode, outcome: Outcome): void
  event(event: ChannelEvent): void
  /**
   * Whether the replica is part of a working ensemble. While false, replies may be stale or delayed.
   * @param confirming the peer has stalled and is only confirming that its leader still leads, which is brief.
   */
  serving(serving: boolean, confirming?: boolean): void
  /** The replica is about to close. The client closes its session while the replica can still forward that. */
  closing?(): void
  /** The attachment ends when the requests in flight are answered. The client keeps further calls for the next one. */
  draining?(): void
  /**
   * The attachment has ended. Pending requests get no reply. If they were forwarded, their outcome is unknown.
   * CLOSED and the codes of session-end.ts are final. After any other code the client attaches again with its session,
   * and registers its watches again.
   * @param taken the cxid of the last request that the replica accepted. Later ones have no effect. @default unknown
   */
  detached(code: ErrorCode, taken?: number): void
}

export interface AttachOptions {
  readonly timeoutMs: number
  readonly resume: { readonly session: SessionId; readonly password: Uint8Array } | undefined
  readonly lastZxidSeen: Zxid
  /** Of a new session, for the znode history. */
  readonly author?: string | undefined
  /** Without an author, a peer in this process names the session after this service and its host. */
  readonly service?: string | undefined
  /** Accepts a peer without a leader that answers only reads (`readOnlyModeEnabled`). @default false */
  readonly readOnly?: boolean | undefined
}

export interface ChannelAttachment {
  /**
   * Sends a request. `cxid` counts up from 1 per attachment. The caller must not change the request or its bytes
   * afterwards.
   *
   * An `auth` request adds an identity to the attachment's initial ones: its address, or those that the application
   * declared for an embedded client.
   * - It takes effect in request order: later requests are checked with the new identity.
   * - If it is accepted, the reply is `done`, in order.
   * - If it is refused, `failed` reports AUTH_FAILED at once, and the attachment ends with AUTH_FAILED.
   * - If it exceeds the limit, `failed` reports IDENTITY_LIMIT in order, and the attachment continues.
   * - The client resends every `auth` on each new attachment, before its watches and all other requests.
   * - The verifier zeroes its bytes.
   * ZooKeeper's wire: packet 100, xid −4.
   */
  send(cxid: number, request: ClientRequest): void
  /**
   * The time, on the channel's clock, before which the ensemble does not expire the session. It advances while the
   * session lives, even after this attachment has ended, and is in the past once the session has ended. Cheap to read.
   * @default the send time of the last answered request plus the session timeout, less 1 % for clock drift. That
   * suits a replica for which only requests keep a session alive.
   */
  readonly heldUntil?: (() => number) | undefined
  /**
   * Answers a look-up synchronously, for a client with no request in flight. Returns undefined if the request must be
   * sent: the replica is not serving, an event is not yet delivered (W1), or the reply is an error.
   * @default every request is sent
   */
  readonly lookUp?: ((request: LookUpRequest) => ResponseAt | undefined) | undefined
  /** Detaches without closing the session. Idempotent. The receiver is not called afterwards. */
  detach(): void
}

export interface ReplicaProgress {
  /** The last txn that the replica has applied. */
  readonly zxid: Zxid
  readonly hasLeader: boolean
}

export interface Channel {
  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment
  /**
   * Sends `receiver` a snapshot of a subtree and each transaction that changes it, until the returned function is
   * called. It needs no session and survives leader changes.
   * @default the client emulates the feed with watches and reads, which conflates transactions
   */
  readonly followSubtree?:
    | ((path: string, options: FollowOptions, receiver: SubtreeFeedReceiver) => () => void)
    | undefined
  /**
   * Reads the replica's last committed state, without a session or a leader. Resolves with undefined if the replica has
   * no state. Never rejects.
   * @default state streams wait until the session can read
   */
  readonly readReplica?: ((request: LookUpRequest) => Promise<ResponseAt | undefined>) | undefined
  /**
   * Resolves as soon as the replica's progress differs from `known`, and the feeds have delivered all changes up to it.
   * It needs no session and never rejects. It may stay pending once the replica has stopped.
   * @default the client sends a `sync`
   */
  readonly nextProgress?: ((known: ReplicaProgress) => Promise<ReplicaProgress>) | undefined
  /** @internal Another process still has the replica, and gives each feed its first state. */
  readonly isTakingOver?: boolean | undefined
  /**
   * Calls back when the replica has stopped for good, for a client that is between attachments. Returns a function
   * that cancels the callback. @default the client finds out when it next attaches
   */
  readonly onStopped?: ((callback: () => void) => () => void) | undefined
  /**
   * Calls back each time that an attempt to attach finds that the whole ensemble has stopped. `mayExpire`: the session
   * cannot outlive that stop, and the application is stopping too. @default the client waits for its session timeout
   */
  readonly onEnsembleStopped?: ((callback: (mayExpire: boolean) => void, isClosing: () => boolean) => void) | undefined
  /**
   * Calls back each time that the replica has stopped and another one will follow. That one may lack transactions which
   * the client has seen. The client leaves its attachment, and its session expires.
   */
  onReplaced?(callback: () => void): void
  /** Why the client has no working ensemble, for an error message. Undefined if no cause is known. */
  blockingCause?(): string | undefined
  /** No ACL applies to the client, so its watches report every change. @default false */
  readonly hasAllRights?: boolean
  /** The replica may refuse a check by zxid with UNIMPLEMENTED. `transact` then checks by versions. @default false */
  readonly mayLackZxidChecks?: boolean
  /** The client owns the data of a reply if they fill their buffer, and need not copy them. @default false */
  readonly transfersData?: boolean
  /**
   * A session expires when its `heldUntil` has passed. The replica notifies only an attached client, so between
   * attachments the client runs its own timer. @default false
   */
  readonly expiresWithLease?: boolean
  /** The znode history. Undefined if the replica keeps none. */
  readonly history?: ChannelHistory | undefined
  /** The largest data of a znode, in bytes. */
  readonly dataBytesMax: number
  /** How many unanswered calls the peer allows to all its clients. Undefined if that is unknown. */
  readonly outstandingMax?: number | undefined
  /** The maximum total length of the paths in one `setWatches`, in UTF-16 units. @default ZooKeeper's limit */
  readonly watchPathsMax?: number
  /** The clock of the client's timeouts, real or virtual. */
  readonly clock: ClientClock
  /** Writes a warning to the log of the peer. @default none is written */
  readonly warn?: ((message: string, fields: Readonly<Record<string, unknown>>) => void) | undefined
  /** Shared by the clients of one process, to serialize their updates of one znode. @default one per client */
  readonly updateLocks?: UpdateLocks
  /** Shared by the clients of one process, so that their mirrors decode each value once. @default one per client */
  readonly mirrors?: SharedMirrors
}

/**
 * The callbacks of `Channel.onStopped`, for clients that are between attachments.
 * A client may learn of its lost attachment only after the replica has stopped, so a late callback is called too.
 */
export class StopListeners {
  readonly #callbacks = new Set<() => void>()
  #hasStopped = false

  /** Never calls back before it returns. Returns a function that removes the callback. */
  readonly add = (callback: () => void): (() => void) => {
    this.#callbacks.add(callback)
    if (this.#hasStopped) queueMicrotask(() => this.#call(callback))
    return () => void this.#callbacks.delete(callback)
  }

  notify(): void {
    this.#hasStopped = true
    for (const callback of [...this.#callbacks]) this.#call(callback)
  }

  #call(callback: () => void): void {
    if (this.#callbacks.delete(callback)) callback()
  }
}
