/**
 * Validates untrusted CBOR before cbor-x decodes it.
 *
 * - The input is one item: integers of up to 64 bits, floats, strings, byte strings, arrays, maps with text keys,
 *   true, false, null and undefined.
 * - It refuses tags, indefinite lengths, other simple values, invalid UTF-8 and deep nesting. With tags cbor-x would
 *   build regular expressions, dates and shared references, and big integers in quadratic time.
 * - One loop takes linear time. Counts are checked against the remaining bytes, so decoding takes memory in proportion.
 * - Long forms are allowed, because cbor-x writes small bigints that way.
 */
import { isUtf8 } from 'node:buffer'
import { ZooKeeperError } from '../errors.js'

/** cbor-x recurses. Its stack has room for ten times this depth. */
export const CBOR_DEPTH_MAX = 64

/** Major types of RFC 8949. */
const UINT = 0
const NEGATIVE = 1
const BYTES = 2
const TEXT = 3
const ARRAY = 4
const MAP = 5
const SIMPLE = 7

const PROTO = Buffer.from('__proto__')

/** Throws CODEC_ERROR unless `bytes` is exactly one allowed item. */
export function scanCbor(bytes: Buffer): void {
  /** The number of items left at each depth. In a map, an even number means that a key is next. */
  const left = [1]
  const inMap = [false]
  let depth = 0
  let at = 0
  while (depth >= 0) {
    if (left[depth] === 0) {
      depth--
      continue
    }
    const key = inMap[depth]! && left[depth]! % 2 === 0
    left[depth]!--
    if (at >= bytes.length) refuse('ends too early', at)
    const first = bytes[at]!
    const major = first >>> 5
    const info = first & 0x1f
    if (info > 27) refuse('indefinite or reserved length', at)
    const argumentBytes = info < 24 ? 0 : 1 << (info - 24)
    if (argumentBytes >= bytes.length - at) refuse('ends too early', at)
    const argument = argumentBytes === 0 ? info : bigEndian(bytes, at + 1, argumentBytes)
    if (key && major !== TEXT) refuse('a key that is not text', at)
    at += 1 + argumentBytes
    const remain = bytes.length - at
    switch (major) {
      case UINT:
        break
      case NEGATIVE:
        // −2⁶⁴ is the only integer that cbor-x reads but does not write.
        if (info === 27 && bytes.readInt32BE(at - 4) === -1 && bytes.readInt32BE(at - 8) === -1)
          refuse('an integer beyond 64 bits', at)
        break
      case BYTES:
      case TEXT:
        if (argument > remain) refuse('string longer than its input', at)
        if (major === TEXT) checkText(bytes, at, at + argument, key)
        at += argument
        break
      case ARRAY:
      case MAP: {
        const items = major === MAP ? 2 * argument : argument
        if (items > remain) refuse('more items than bytes', at)
        depth++
        if (depth > CBOR_DEPTH_MAX) refuse('nested too deep', at)
        left[depth] = items
        inMap[depth] = major === MAP
        break
      }
      case SIMPLE:
        // false true null undefined, and floats of 16, 32 and 64 bits
        if (info < 20 || info === 24) refuse('unknown simple value', at)
        break
      default:
        refuse('a tag (dates, maps of other keys, sets and the like: turn them into plain values first)', at)
    }
  }
  if (at !== bytes.length) refuse('trailing bytes after the value', at)
}

/** Exact up to 2⁵³. A larger value is only compared with the number of remaining bytes. */
function bigEndian(bytes: Buffer, at: number, count: number): number {
  let value = 0
  for (let i = 0; i < count; i++) value = value * 0x100 + bytes[at + i]!
  return value
}

function checkText(bytes: Buffer, start: number, end: number, key: boolean): void {
  if (!isUtf8In(bytes, start, end)) refuse('text is not UTF-8', start)
  // cbor-x would silently rename this key.
  if (key && end - start === PROTO.length && PROTO.equals(bytes.subarray(start, end))) refuse('a key __proto__', start)
}

/** True when bytes[start, end) are UTF-8. Most names are ASCII, which needs no call into the runtime. */
export function isUtf8In(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! > 0x7f) return isUtf8(bytes.subarray(at, end))
  return true
}

function refuse(why: string, at: number): never {
  throw new ZooKeeperError('CODEC_ERROR', `CBOR: ${why} (byte ${at})`)
}
