/** Adler-32 (RFC 1950, §8.2), the checksum in ZooKeeper's snapshots. Node.js does not export zlib's. */

const BASE = 65_521
/** The most bytes that can be added before the sums need a modulo. They stay below 2³². */
const RUN_BYTES = 5552

/** @param adler the checksum of the preceding bytes. @default that of no bytes */
export function adler32(bytes: Uint8Array, adler = 1): number {
  let a = adler & 0xffff
  let b = adler >>> 16
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(at + RUN_BYTES, bytes.length)
    for (; at < end; at++) {
      a += bytes[at]!
      b += a
    }
    a %= BASE
    b %= BASE
  }
  return ((b << 16) | a) >>> 0
}
