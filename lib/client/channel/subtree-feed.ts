/**
 * A channel's feed of a subtree: one snapshot, then each committed transaction that changes it.
 *
 * - There are no gaps and no duplicates. If a gap is unavoidable, a new snapshot marks it.
 * - The changes of one transaction stay together, in their order.
 * - Paths are server paths. The client applies its chroot.
 * - The bytes may be the replica's own: never change them.
 */
import type { ZooKeeperError } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import type { AuthRequest } from '../../model/messages/request.ts'
import type { Stat } from '../../model/tree/znode.ts'
import type { Zxid } from '../../model/zxid.ts'

/** One change of one znode. */
export interface CommittedChange {
  readonly kind: 'created' | 'changed' | 'deleted'
  readonly path: string
  /** The new data. Undefined for `deleted`. */
  readonly data: Uint8Array | null | undefined
  /** The previous data. Undefined for `created`, and if they are no longer known. */
  readonly previous: Uint8Array | null | undefined
  /** After the transaction. Undefined for `deleted`, and for changes that were read from the log (`since`). */
  readonly stat: Stat | undefined
  /** For `deleted`: the znode still exists, and a new ACL hides it from the client. */
  readonly isHidden?: true
}

export interface CommittedTransaction {
  readonly zxid: Zxid
  /** The leader's wall clock in milliseconds. */
  readonly time: number
  /** The session that sent the request, or that ended. Undefined if the leader reaped a znode. */
  readonly session: SessionId | undefined
  /** More than one for a `multi`, for example. */
  readonly changes: readonly CommittedChange[]
}

export interface FollowedZnode {
  readonly data: Uint8Array | null
  readonly stat: Stat
}

/** Called in order, never before `followSubtree` has returned or after the feed was stopped. Must not throw. */
export interface SubtreeFeedReceiver {
  /**
   * The whole subtree at `zxid`. Transactions after it follow. Without `since` a feed begins with it.
   * `resynchronised`: transactions before it are missing. The receiver must delete every znode that is not in
   * `znodes`. A later `begin` follows a lossy restore or `Channel.onReplaced`, so it may also have older states.
   * @param time the wall-clock time of the transaction `zxid`, in milliseconds. @default unknown
   * @param isHidden the root exists, and the client may not read it. With `presentOnly`, each change of that brings a
   * snapshot. So does the first readable znode below a hidden root.
   */
  snapshot(
    zxid: Zxid,
    znodes: ReadonlyMap<string, FollowedZnode>,
    why: 'begin' | 'resynchronised',
    time?: number,
    isHidden?: boolean,
  ): void
  /** A batch of transactions that touch the subtree, in zxid order. */
  transactions(list: readonly CommittedTransaction[]): void
  /**
   * Whether the replica is cut off from a working ensemble. While it is, newer transactions may exist.
   * A feed that begins stale reports that before its snapshot.
   */
  stale(stale: boolean): void
  /** The last call. `error` is undefined if the replica has closed. */
  ended(error: ZooKeeperError | undefined): void
}

export interface FollowOptions {
  /**
   * Resumes after this transaction, without an initial snapshot. If the log does not reach back that far, the first
   * call is a `resynchronised` snapshot.
   * @default begins with a snapshot
   */
  readonly since?: Zxid | undefined
  /**
   * The time of the transaction `since`. If the log has a different time, `since` comes from another ensemble, and
   * the feed ends with INVALID_TOKEN.
   * @default not compared
   */
  readonly sinceTime?: number | undefined
  /** False for the znode at the path alone. @default true */
  readonly recursive?: boolean | undefined
  /** The receiver keeps only the current state. If it lags, it gets a snapshot in place of a replay. @default false */
  readonly presentOnly?: boolean | undefined
  /**
   * The receiver has each change before the client learns of a later grant of a lock. A peer's feed always works that
   * way. A feed of watches delays replies and events for it. @default false
   */
  readonly precedesGrants?: boolean | undefined
  /** The feed may also read what these prove. It verifies them once, when it begins. @default none */
  readonly credentials?: readonly AuthRequest[] | undefined
  /** For an open mirror whose session has ended: nothing is delivered, and the peer reports it. @default false */
  readonly hasEnded?: boolean | undefined
}

/** For a receiver that may be stale from its former feed. A feed that begins live does not report that. */
export function afterStale(receiver: SubtreeFeedReceiver): SubtreeFeedReceiver {
  let hasReported = false
  const stale = (isStale: boolean): void => {
    hasReported = true
    receiver.stale(isStale)
  }
  const snapshot: SubtreeFeedReceiver['snapshot'] = (...given) => {
    receiver.snapshot(...given)
    if (!hasReported) stale(false)
  }
  return { ...receiver, stale, snapshot }
}
