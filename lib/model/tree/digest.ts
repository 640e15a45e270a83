/**
 * A state digest: the sum mod 2⁶⁴ of one checksum per part (znode or session).
 *
 * - The sum does not depend on order. A change adds and subtracts the checksums of its parts.
 * - It is stored as two uint32, like a zxid.
 * core/tree/digest.ts defines what is summed.
 */
import type { Zxid } from '../zxid.ts'

/** A 64-bit checksum, as two 32-bit halves. */
export interface Digest {
  readonly high: number
  readonly low: number
}

/** The digest of a whole state: the sum that every release computes, and a second one that later releases added. */
export interface StateDigest extends Digest {
  /** The znodes below `/zookeeper/`. Checkpoints before version 3 and peers before protocol 3 do not have it. */
  readonly system?: Digest
}

/** The digest of the whole state after the txn `zxid`. Replicas compare it (Z31). */
export interface StateChecksum {
  readonly zxid: Zxid
  readonly digest: StateDigest
}

export const EMPTY_DIGEST: Digest = Object.freeze({ high: 0, low: 0 })

/** Compares the sums that both digests have. */
export function sameDigest(a: StateDigest, b: StateDigest): boolean {
  if (a.low !== b.low || a.high !== b.high) return false
  return a.system === undefined || b.system === undefined || sameDigest(a.system, b.system)
}

/** `part` is a uint32. */
export function addToDigest(digest: Digest, part: number): Digest {
  const low = digest.low + part
  return low > 0xffffffff ? { high: (digest.high + 1) >>> 0, low: low >>> 0 } : { high: digest.high, low }
}

export function subtractFromDigest(digest: Digest, part: number): Digest {
  const low = digest.low - part
  return low < 0 ? { high: (digest.high - 1) >>> 0, low: low >>> 0 } : { high: digest.high, low }
}

/** The digest of the union of two disjoint sets of parts. */
export function addDigests(a: Digest, b: Digest): Digest {
  const low = a.low + b.low
  return { high: (a.high + b.high + (low > 0xffffffff ? 1 : 0)) >>> 0, low: low >>> 0 }
}

/** Both sums added up. */
export function sumOfDigest(digest: StateDigest): Digest {
  return digest.system === undefined ? digest : addDigests(digest, digest.system)
}

export function formatDigest(digest: StateDigest): string {
  const { high, low } = sumOfDigest(digest)
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0')
}
