/**
 * The only way between a client and a replica: an embedded peer (host/clients/local-channel.ts) or a server (jute/client/).
 *
 * - The client knows nothing else of the replica.
 * - Calls of the receiver come from one FIFO per attachment, each in a microtask of its own. So an awaited answer is
 *   seen before a later event.
 * - The receiver is not called after `detached`.
 * - Identities belong to the attachment, not to the session: see `ChannelAttachment.send`.
 */

import type { ErrorCode, Outcome } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import type { ClientRequest, LookUpRequest } from '../../model/messages/request.js'
import type { Response, ResponseAt } from '../../model/messages/response.js'
import type { WatchEvent } from '../../model/messages/watch-event.js'
import type { Zxid } from '../../model/zxid.js'
import type { ClientClock } from '../../platform/clock.js'
import type { SharedMirrors } from './shared-mirrors.js'
import type { FollowOptions, SubtreeFeedReceiver } from './subtree-feed.js'
import type { UpdateTurns } from './update-locks.js'
import type { ChannelHistory } from './znode-history.js'

export interface ChannelEvent extends WatchEvent {
  /**
   * For an event that the channel has found by reading: the zxid of that read. Later answers with a smaller zxid may
   * lack the change. @default every later answer has it
   */
  readonly readAt?: Zxid
}

export interface ChannelReceiver {
  attached(session: {
    readonly session: SessionId
    readonly password: Uint8Array
    readonly timeoutMs: number
    /**
     * True without a leader. The peer then answers only reads, and ends the attachment when there is a leader again.
     */
    readonly readOnly?: boolean | undefined
  }): void
  /** Answers come in the order of the requests. */
  reply(cxid: number, zxid: Zxid, response: Response): void
  /** This request gets no answer. */
  failed(cxid: number, code: ErrorCode, outcome: Outcome): void
  event(event: ChannelEvent): void
  /**
   * Whether the replica is part of a working ensemble. While false, answers may be stale or delayed.
   * @param confirming the peer only asks its leader whether it still leads, after a stall. That takes a moment.
   */
  serving(serving: boolean, confirming?: boolean): void
  /** The replica is about to close, and the client with it. The client ends its session while the replica still can. */
  closing?(): void
  /**
   * The attachment has ended. Unanswered requests get no answer. If they were forwarded, their outcome is unknown.
   * CLOSED and the codes of session-end.ts are final. After any other code the client attaches again with its session,
   * and registers its watches again.
   * @param taken the cxid of the last request that the replica has taken. Later ones have no effect. @default unknown
   */
  detached(code: ErrorCode, taken?: number): void
}

export interface AttachOptions {
  readonly timeoutMs: number
  readonly resume: { readonly session: SessionId; readonly password: Uint8Array } | undefined
  readonly lastZxidSeen: Zxid
  /** Accepts a peer without a leader that answers only reads (`readOnlyModeEnabled`). @default false */
  readonly readOnly?: boolean | undefined
}

export interface ChannelAttachment {
  /**
   * Sends a request. `cxid` counts up from 1 per attachment. The caller must not change the request or its bytes
   * afterwards.
   *
   * A request `auth` adds an identity to those that the attachment began with: an address, or what the application
   * declared for its own client.
   * - It takes effect in its turn: requests after it are checked with the new identity.
   * - If it is accepted, it is answered `done` in its turn.
   * - If it is refused, `failed` says AUTH_FAILED at once, and the attachment ends with AUTH_FAILED.
   * - If it is one identity too many, `failed` says IDENTITY_LIMIT in its turn, and the attachment goes on.
   * - The client sends every `auth` again on each new attachment, before its watches and all other requests.
   * - The verifier overwrites its bytes.
   * ZooKeeper's wire: packet 100, xid −4.
   */
  send(cxid: number, request: ClientRequest): void
  /**
   * Until when the ensemble ends the session for no other client, on the channel's clock. It moves on while the session
   * lives, also after this attachment has ended, and is in the past once the session has ended. Reading it is cheap.
   * @default one timeout after the last answered request was sent, less 1 % for clocks that drift. It suits a replica
   * that hears of the session only by its requests.
   */
  readonly heldUntil?: (() => number) | undefined
  /**
   * Answers a look-up at once, for a client whose earlier requests are all answered. Undefined if it has to be sent: the
   * replica does not serve, an event is not yet delivered (W1), or the answer is an error.
   * @default every request is sent
   */
  readonly lookUp?: ((request: LookUpRequest) => ResponseAt | undefined) | undefined
  /** Leaves without closing the session. Idempotent. The receiver is not called afterwards. */
  detach(): void
}

export interface Channel {
  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment
  /**
   * Tells `receiver` of a subtree and of each transaction that changes it, until the returned function is called. It
   * needs no session, and goes on over changes of leader.
   * @default the client makes the same calls out of watches and reads; then transactions are conflated
   */
  readonly followSubtree?:
    | ((path: string, options: FollowOptions, receiver: SubtreeFeedReceiver) => () => void)
    | undefined
  /**
   * Calls back when the replica has stopped for good, for a client that has no attachment to hear it from. Returns a
   * function that cancels this. @default the client learns it from its next attachment
   */
  readonly onStopped?: ((callback: () => void) => () => void) | undefined
  /** Why no attachment succeeds, for an error message. @default the peer has no working ensemble */
  obstacle?(): string
  /** The replica may refuse a check by zxid with UNIMPLEMENTED. `transact` then checks by versions. @default false */
  readonly mayLackZxidChecks?: boolean
  /** The data of a reply belong to the client if they fill their buffer. They then need no copy. @default false */
  readonly givesDataAway?: boolean
  /**
   * A session expires when its `heldUntil` has passed. The replica tells only an attached client of that, so between
   * two attachments the client watches the time itself. @default false
   */
  readonly expiresWithLease?: boolean
  /** The past of znodes. Undefined if the replica keeps no history. */
  readonly history?: ChannelHistory | undefined
  /** The largest data of a znode, in bytes. */
  readonly dataBytesMax: number
  /** The length of all paths in one `setWatches`, in UTF-16 units. @default ZooKeeper's limit */
  readonly watchPathsMax?: number
  /** The clock of the client's timeouts, real or virtual. */
  readonly clock: ClientClock
  /** Writes a warning to the log of the peer. @default none is written */
  readonly warn?: ((message: string, fields: Readonly<Record<string, unknown>>) => void) | undefined
  /** Shared by the clients of one process, so that their updates of one znode take turns. @default one per client */
  readonly updateTurns?: UpdateTurns
  /** Shared by the clients of one process, so that their mirrors decode each value once. @default one per client */
  readonly mirrors?: SharedMirrors
}
