/**
 * 64-bit FNV-1a, a plain hash. It detects lists that differ by mistake.
 * It is not fit for secrets: collisions are easy to make.
 * Source: the published constants of Fowler, Noll and Vo.
 */
const OFFSET_BASIS = 0xcbf29ce484222325n
const PRIME = 0x100000001b3n

/** 16 lowercase hexadecimal digits. Bigints are fast enough: this runs once per list of members, not per message. */
export function fnv1a64(bytes: Uint8Array): string {
  let hash = OFFSET_BASIS
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * PRIME)
  return hash.toString(16).padStart(16, '0')
}
