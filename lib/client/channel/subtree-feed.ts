/**
 * What a channel tells of a subtree: one snapshot, then each committed transaction that changes it.
 *
 * - Nothing is missing and nothing comes twice. Where that cannot be kept, a new snapshot says so.
 * - The changes of one transaction stay together, in their order.
 * - Paths are the replica's. The client applies its chroot.
 * - The bytes may be the replica's own: never change them.
 */
import type { ZooKeeperError } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import type { Stat } from '../../model/tree/stat.js'
import type { Zxid } from '../../model/zxid.js'

/** One change of one znode. */
export interface CommittedChange {
  readonly kind: 'created' | 'changed' | 'deleted'
  readonly path: string
  /** The new data. Undefined for `deleted`. */
  readonly data: Uint8Array | null | undefined
  /** The data before. Undefined for `created`, and where it is no longer known. Never a guess. */
  readonly previous: Uint8Array | null | undefined
  /** After the transaction. Undefined for `deleted`, and for changes that were read from the log (`since`). */
  readonly stat: Stat | undefined
}

export interface CommittedTransaction {
  readonly zxid: Zxid
  /** The leader's wall clock in milliseconds. */
  readonly time: number
  /** The session that asked for it, or that has ended. Undefined for the leader's own: reaped znodes. */
  readonly session: SessionId | undefined
  /** Those of one `multi` together. */
  readonly changes: readonly CommittedChange[]
}

export interface FollowedZnode {
  readonly data: Uint8Array | null
  readonly stat: Stat
}

/**
 * Gets the calls in order, none before `followSubtree` has returned, and none after it was told to stop.
 * It must not throw.
 */
export interface SubtreeFeedReceiver {
  /**
   * The whole subtree at `zxid`. Transactions after it follow. Without `since` this is the first call.
   * `resynchronised`: transactions are missing before it. A znode that the receiver has and the snapshot has not was
   * deleted meanwhile.
   * @param time that of the transaction `zxid`, in wall-clock milliseconds. @default unknown
   */
  snapshot(zxid: Zxid, znodes: ReadonlyMap<string, FollowedZnode>, why: 'begin' | 'resynchronised', time?: number): void
  /** A batch of those that touch the subtree, in the order of their zxids. */
  transactions(list: readonly CommittedTransaction[]): void
  /** Whether the replica is cut off from a working ensemble. Later transactions may exist while it is. */
  stale(stale: boolean): void
  /** The last call. Undefined when the replica has closed. */
  ended(error: ZooKeeperError | undefined): void
}

export interface FollowOptions {
  /**
   * Goes on after this transaction, without a first snapshot. The log may no longer reach back so far. Then the first
   * call is a snapshot that is `resynchronised`.
   * @default begins with a snapshot
   */
  readonly since?: Zxid | undefined
  /**
   * The time of that transaction. If the log has another one there, the feed ends with INVALID_TOKEN: `since` is of
   * another ensemble.
   * @default not compared
   */
  readonly sinceTime?: number | undefined
  /** False for the znode at the path alone. @default true */
  readonly recursive?: boolean | undefined
  /** The receiver keeps only the present state. If it falls behind, it wants a snapshot and no log. @default false */
  readonly presentOnly?: boolean | undefined
}
