/**
 * A Bloom filter of paths, so that a query for one znode or subtree reads few pieces of the znode history.
 * - An added path is always found, and so is each of its prefixes that ends with a slash.
 * - With 500 siblings in the filter, the false-positive rate is 1 in 200.
 * docs/internals/format.md "Znode history".
 */
export const FILTER_BYTES = 1024
const BITS_PER_PATH = 3
const SLASH = 0x2f
const FNV_START = 0x811c9dc5 | 0
const FNV_PRIME = 0x01000193
const GOLDEN_RATIO = 0x9e3779b1 | 0
/** The highest 13 bits of a hash name one of the 8,192 bits. */
const SHIFT = 19

/** Adds the path paths[start, end). */
export function addPath(filter: Uint8Array, paths: string, start: number, end: number): void {
  let hash = FNV_START
  for (let at = start; at < end; at++) {
    const unit = paths.charCodeAt(at)
    hash = Math.imul(hash ^ unit, FNV_PRIME)
    if (unit !== SLASH && at < end - 1) continue
    for (let round = 0, mixed = hash; round < BITS_PER_PATH; round++) {
      mixed = Math.imul(mixed, GOLDEN_RATIO)
      const bit = mixed >>> SHIFT
      filter[bit >>> 3]! |= 1 << (bit & 7)
    }
  }
}

/** @param text a path, or a prefix with a trailing slash that stands for any path below it */
export function mayHavePath(filter: Uint8Array, text: string): boolean {
  let hash = FNV_START
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), FNV_PRIME)
  for (let round = 0; round < BITS_PER_PATH; round++) {
    hash = Math.imul(hash, GOLDEN_RATIO)
    const bit = hash >>> SHIFT
    if ((filter[bit >>> 3]! & (1 << (bit & 7))) === 0) return false
  }
  return true
}
