/**
 * A channel's access to the znode history (`historyKept`).
 * - Paths are server paths. The client applies its chroot.
 * - The bytes may be the replica's own: never change them.
 * - A query for a zxid older than the history rejects with HISTORY_PURGED, which names the earliest zxid.
 */

import type { SessionId } from '../../model/ids.ts'
import type { Acl } from '../../model/tree/acl.ts'
import type { Owner } from '../../model/tree/znode.ts'
import type { Zxid } from '../../model/zxid.ts'

/** A past state of a znode, without its children. */
export interface PastZnode {
  readonly data: Uint8Array | null
  readonly acl: Acl
  readonly czxid: Zxid
  readonly mzxid: Zxid
  readonly ctime: number
  readonly mtime: number
  readonly version: number
  readonly aversion: number
  readonly owner: Owner | undefined
}

/** A znode at two zxids. A state is undefined if the znode did not exist. */
export interface ZnodeDifference {
  readonly path: string
  readonly before: PastZnode | undefined
  readonly after: PastZnode | undefined
}

/** What one transaction did to one znode. */
export interface PastChange extends ZnodeDifference {
  readonly zxid: Zxid
  /** The leader's wall clock in milliseconds. */
  readonly time: number
  /** Undefined for the leader's own requests. */
  readonly session: SessionId | undefined
  readonly author?: string | undefined
}

/** The most changes that one query returns. */
export const HISTORY_LIMIT_MAX = 10_000

/** What a remote client gets by one read. The texts of all parts are the answer as JSON. */
export interface HistoryAnswerPart {
  readonly text: string
  /** Of the whole answer. It changes if the peer had to answer again, and the history has grown. */
  readonly checksum: number
  readonly hasMore: boolean
}

export interface ChannelHistory {
  /** Undefined if there was no such znode. */
  at(path: string, zxid: Zxid): Promise<PastZnode | undefined>
  /** The last `limit` changes of a znode or a subtree, the latest first. */
  changes(path: string, limit: number, recursive?: boolean): Promise<readonly PastChange[]>
  /** The changes in a subtree after `from` and up to `to`, sorted by path. @param to by default the last zxid */
  differences(path: string, from: Zxid, to: Zxid | undefined): Promise<readonly ZnodeDifference[]>
}
