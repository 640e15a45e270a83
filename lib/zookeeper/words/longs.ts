/** Converts ids, zxids and digests to Java's signed `long`, as ZooKeeper's texts show them. */

import type { SessionId } from '../../model/ids.js'
import type { Digest } from '../../model/tree/digest.js'
import { type Zxid, zxidToBigint } from '../../model/zxid.js'

export function longOfSession(session: SessionId): bigint {
  return BigInt.asIntN(64, BigInt(`0x${session}`))
}

export function longOfZxid(zxid: Zxid): bigint {
  return BigInt.asIntN(64, zxidToBigint(zxid))
}

export function longOfDigest({ high, low }: Digest): bigint {
  return BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low))
}
