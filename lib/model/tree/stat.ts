import type { SessionId } from '../ids.js'
import type { Zxid } from '../zxid.js'
import { sessionOf } from './owner.js'
import type { Znode } from './znode.js'

/** A znode's Stat inside the peer. The public API shows zxids and the owner as bigints. */
export interface Stat {
  readonly czxid: Zxid
  readonly mzxid: Zxid
  readonly pzxid: Zxid
  /** Wall-clock milliseconds, from the txn. */
  readonly ctime: number
  readonly mtime: number
  /** Signed 32 bits, wraps. */
  readonly version: number
  /** As clients see it, children created + deleted: 2 × stored − numChildren. */
  readonly cversion: number
  readonly aversion: number
  /** The session that owns an ephemeral; undefined for every other znode. */
  readonly ephemeralOwner: SessionId | undefined
  readonly dataLength: number
  readonly numChildren: number
}

export function statFrom(znode: Znode, numChildren: number): Stat {
  return {
    czxid: znode.czxid,
    mzxid: znode.mzxid,
    pzxid: znode.pzxid,
    ctime: znode.ctime,
    mtime: znode.mtime,
    version: znode.version,
    cversion: (2 * znode.cversion - numChildren) | 0,
    aversion: znode.aversion,
    ephemeralOwner: sessionOf(znode.owner),
    dataLength: znode.data === null ? 0 : znode.data.length,
    numChildren,
  }
}
