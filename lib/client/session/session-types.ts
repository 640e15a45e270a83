/** The types that a session shares with its parts and its callers. */
import type { ZooKeeperError } from '../../model/errors.ts'
import type { Request } from '../../model/messages/request.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { TracedCall } from '../../platform/tracing/call-spans.ts'

/**
 * `connecting`: not attached, and calls wait. `connected`: the peer is part of a working ensemble. `suspended`: the
 * peer is cut off, so calls wait or reads may be stale. `expired` and `closed` are final. A client with
 * `onExpiry: 'renew'` is never `expired`: it is `connecting` until it has the next session.
 */
export type ClientState = 'connecting' | 'connected' | 'suspended' | 'expired' | 'closed'

/** The id and the timeout of a session. */
export interface SessionInfo {
  /** As in `stat.ephemeralOwner`. */
  readonly id: bigint
  /** The timeout that the ensemble has granted. */
  readonly timeoutMs: number
}

/** Receives the events of the session. `Watches` implements it. The methods must not throw. */
export interface SessionListener {
  /** The requests that restore the watches on a new attachment. They are sent before any call. */
  restoreRequests(since: Zxid): readonly Request[]
  /** The session is attached with its watches restored, or the replica serves again. Earlier reads may be stale. */
  resumed(): void
  /** The session is cut off. Known states may become stale. */
  suspended(): void
  event(event: WatchEvent): void
  /** The session has ended, with an error, or with undefined if the application closed it. */
  ended(error: ZooKeeperError | undefined): void
}

/** The context of one call, shared by all its steps. */
export interface CallScope {
  readonly signal: AbortSignal | undefined
  /** On the channel's clock. */
  readonly deadline: number
  /** Which of the client's sessions the call belongs to, counted from 0. */
  readonly session: number
  /** Throws if a reply at this zxid is too old. A read with this check is always sent in order, never looked up. */
  readonly accept?: (zxid: Zxid) => void
  /**
   * Set for a call that waits for the store once, at its end. `zxid` is the last txn that its answers need. `read` has
   * written the value of its last `get`.
   */
  needs?: { zxid: Zxid; read?: Zxid | 'missing' }
  /** Called when the call has its answer, and begins to wait for the store. */
  readonly onStoreWait?: (() => void) | undefined
  /** Only while the tracing channel has a subscriber. */
  readonly span: TracedCall | undefined
}
