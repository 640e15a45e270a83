/** The replicated state as storage sees it: all of it (an image), or the changes since the last checkpoint. */

import type { SessionId } from '../ids.ts'
import type { Zxid } from '../zxid.ts'
import type { StateDigest } from './digest.ts'
import type { HistoryPiece } from './history-piece.ts'
import type { SessionRecord } from './session-record.ts'
import type { Znode } from './znode.ts'

/** The whole replicated state at one zxid. */
export interface ReplicaImage {
  /** The last applied txn. */
  readonly zxid: Zxid
  /** The time of that txn. Later txns never have an earlier one. */
  readonly time: number
  readonly digest: StateDigest
  /** In any order: a child may come before its parent. */
  readonly nodes: ImageNodes
  readonly sessions: Iterable<SessionRecord>
}

/** Each path occurs once. An array or a map is enough. */
export type ImageNodes = Iterable<readonly [path: string, znode: Znode]>

/**
 * The changes, captured at a txn boundary. `undefined` means deleted.
 * The values are immutable, so storage may encode them later in slices.
 */
export interface ReplicaChanges {
  readonly zxid: Zxid
  readonly time: number
  readonly digest: StateDigest
  readonly nodes: ReadonlyMap<string, Znode | undefined>
  readonly sessions: ReadonlyMap<SessionId, SessionRecord | undefined>
  /** The states that these changes replaced, in zxid order. Only with `historyKept`. */
  readonly replaced?: readonly HistoryPiece[] | undefined
  /** The estimated size of the whole tree after these changes. A storage can compare its own size with it. */
  readonly treeBytes?: number | undefined
}

/** What a znode takes beside its path and data. */
const ZNODE_BYTES = 110

/** The estimated size of a tree of `size` znodes, whose paths and data have `bytes`. */
export function treeBytesOf({ size, bytes }: { readonly size: number; readonly bytes: number }): number {
  return bytes + size * ZNODE_BYTES
}
