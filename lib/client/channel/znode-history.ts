/**
 * What a channel tells of the past of znodes, for `historyKept`.
 * - Paths are the replica's. The client applies its chroot.
 * - The bytes may be the replica's own: never change them.
 * - A question before the beginning of the history rejects with HISTORY_PURGED, which names the earliest zxid.
 */

import type { SessionId } from '../../model/ids.js'
import type { Acl } from '../../model/tree/acl.js'
import type { Owner } from '../../model/tree/owner.js'
import type { Zxid } from '../../model/zxid.js'

/** A state that a znode had. Its children are not part of it. */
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

/** A difference between two moments. Undefined where the znode did not exist. */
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
}

export interface ChannelHistory {
  /** Undefined if there was no such znode. */
  at(path: string, zxid: Zxid): Promise<PastZnode | undefined>
  /** The last `limit` changes, the latest first. */
  changes(path: string, limit: number): Promise<readonly PastChange[]>
  /** What has changed in a subtree after `from`, up to `to`. In the order of paths. @param to by default now */
  differences(path: string, from: Zxid, to: Zxid | undefined): Promise<readonly ZnodeDifference[]>
}
