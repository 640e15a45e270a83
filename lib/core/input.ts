/**
 * Everything that can happen to a peer. Plain data. A run is a list of inputs, so any failure can be recorded and
 * replayed. effect.ts has the other union between core and host.
 */

import type { ErrorCode } from '../model/errors.js'
import type { ClientId, LinkId, OperationNumber, PeerId, SessionId } from '../model/ids.js'
import type { PeerMessage } from '../model/messages/messages.js'
import type { Request } from '../model/messages/request.js'
import type { Identities } from '../model/tree/acl.js'
import type { ReplicaImage } from '../model/tree/replica-image.js'
import type { Zxid } from '../model/zxid.js'

/** Milliseconds. Leases and expiry use `monotonic`; Stat times use `wall`. */
export interface Now {
  readonly monotonic: number
  readonly wall: number
}

/** What a client says when it attaches. */
export interface Attachment {
  /** The timeout that the client asks for. It is clamped to the peer's limits. */
  readonly timeoutMs: number
  /** The session to continue. Undefined for a new one. */
  readonly resume: { readonly session: SessionId; readonly password: Uint8Array } | undefined
  /** A peer that has applied less than this refuses the client (C3). */
  readonly lastZxidSeen: Zxid
  readonly identities: Identities
  /** Without a leader, the client accepts reads of whatever this peer has (C15). */
  readonly readOnly?: boolean | undefined
  /**
   * True for a client in this process: the peer touches its session while it is attached. False for a client that
   * pings.
   */
  readonly embedded: boolean
}

export type Input =
  /** The time asked for by `wakeAt` has come. Safe at any time. */
  | { readonly kind: 'tick' }
  /**
   * This process stood still for `ms`, and goes on now. It comes before all inputs that have waited meanwhile. Shorter
   * times than `stallMsMin` are not reported.
   */
  | { readonly kind: 'stalled'; readonly ms: number }
  /** The application's thread runs. Only a peer with `ownThread` is told. */
  | { readonly kind: 'heartbeat' }
  /**
   * A link is up, and both handshakes are done. There is at most one live link per peer. `protocol` is the version that
   * both sides speak, by default the highest.
   */
  | { readonly kind: 'linked'; readonly peer: PeerId; readonly link: LinkId; readonly protocol?: number }
  /** Another peer knows of a committed member list. So the list of this peer's options no longer decides anything. */
  | { readonly kind: 'listCommitted' }
  /** The link is gone, and no message of it follows. Also the answer to `disconnect`. */
  | { readonly kind: 'unlinked'; readonly peer: PeerId; readonly link: LinkId }
  | { readonly kind: 'message'; readonly link: LinkId; readonly message: PeerMessage }
  /** Every proposal of the `append` effects up to and including `op` is durable; `zxid` is the last of them. */
  | { readonly kind: 'logged'; readonly op: OperationNumber; readonly zxid: Zxid }
  | { readonly kind: 'truncated'; readonly op: OperationNumber }
  | { readonly kind: 'epochsSaved'; readonly op: OperationNumber }
  /** The log has grown enough since the last checkpoint; the core answers with `checkpoint` at a txn boundary. */
  | { readonly kind: 'checkpointDue' }
  /** `base`: where the log begins now that older history may be gone (HistorySummary.base). */
  | { readonly kind: 'checkpointed'; readonly op: OperationNumber; readonly zxid: Zxid; readonly base: Zxid }
  /** History up to `base`, older than the last checkpoint, was unreadable and is gone. */
  | { readonly kind: 'historyLost'; readonly base: Zxid }
  /** The store has switched to the received snapshot. The log after `image.zxid` is empty. */
  | { readonly kind: 'snapshotInstalled'; readonly op: OperationNumber; readonly image: ReplicaImage }
  /** The link closed before `snapshotEnd`, or the sender gave up. The store is as it was before `installSnapshot`. */
  | { readonly kind: 'snapshotAborted'; readonly op: OperationNumber }
  /** The host has sent on `link` every proposal up to and including `zxid` (of `sendHistory` or `sendSnapshot`). */
  | { readonly kind: 'syncStreamEnded'; readonly link: LinkId; readonly zxid: Zxid }
  /** A storage effect failed, so nothing that depends on it may be promised. The core answers with `stop`. */
  | { readonly kind: 'storageFailed'; readonly code: ErrorCode; readonly reason: string }
  /**
   * The disk has less room than it should keep, or has enough again. While it is low, writes that need more room are
   * refused.
   */
  | { readonly kind: 'storageSpace'; readonly low: boolean }
  | { readonly kind: 'clientAttached'; readonly client: ClientId; readonly attachment: Attachment }
  /** The client is gone without closing its session. */
  | { readonly kind: 'clientDetached'; readonly client: ClientId }
  /** `cxid` counts up per client from 1; requests of one client are answered in order. */
  | { readonly kind: 'request'; readonly client: ClientId; readonly cxid: number; readonly request: Request }
  /** Somebody follows the tree: the core answers with `followed`, and reports what it applies. Or nobody does. */
  | { readonly kind: 'follow'; readonly follow: boolean }
  /**
   * Close gracefully. The peer first stays while the others need it to form a quorum, for `stayMs` at most (by default
   * `syncLimitTicks`). Then it drains and hands over. Answered by `stop` without an error.
   */
  | { readonly kind: 'close'; readonly stayMs?: number }
