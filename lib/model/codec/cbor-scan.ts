/**
 * Validates untrusted CBOR before cbor-x decodes it.
 *
 * - The input is one item: integers of up to 64 bits, floats, strings, byte strings, arrays, maps with text keys,
 *   true, false, null and undefined.
 * - An item may have the tag of a date, a map with any keys, a set or a typed array, if it has the type for that tag.
 * - It refuses other tags, indefinite lengths, other simple values, invalid UTF-8 and deep nesting. With other tags
 *   cbor-x would build regular expressions and shared references, and big integers in quadratic time.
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
const TAG = 6
const SIMPLE = 7

/** Tags of IANA's registry. */
const DATE_TEXT = 0
const DATE_SECONDS = 1
const SET = 258
const MAP_WITH_ANY_KEYS = 259
/** The tags of RFC 8746 for which JavaScript has a typed array, in both byte orders, by the bytes of an element. */
const TYPED_ARRAYS = [
  { elementBytes: 1, tags: [64, 68, 72] },
  { elementBytes: 2, tags: [65, 69, 73, 77] },
  { elementBytes: 4, tags: [66, 70, 74, 78, 81, 85] },
  { elementBytes: 8, tags: [67, 71, 75, 79, 82, 86] },
]
/** RFC 3339. `Date` would also accept other text, and read it in the local time zone. */
const DATE_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/

const PROTO = Buffer.from('__proto__')

/** Throws CODEC_ERROR unless `bytes` is exactly one allowed item. */
export function scanCbor(bytes: Buffer): void {
  /** The number of items left at each depth. In an object, an even number means that a key is next. */
  const left = [1]
  const inObject = [false]
  let depth = 0
  let at = 0
  /** The tag of the next item. */
  let tag: number | undefined
  while (depth >= 0) {
    if (left[depth] === 0) {
      depth--
      continue
    }
    const key = inObject[depth]! && left[depth]! % 2 === 0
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
    if (tag !== undefined) checkTagged(tag, first, bytes.subarray(at, at + Math.min(argument, remain)), at)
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
        inObject[depth] = major === MAP && tag !== MAP_WITH_ANY_KEYS
        break
      }
      case SIMPLE:
        // false true null undefined, and floats of 16, 32 and 64 bits
        if (info < 20 || info === 24) refuse('unknown simple value', at)
        if (tag === DATE_SECONDS && info === 27) checkDateSeconds(bytes.readDoubleBE(at - 8), at)
        break
      case TAG:
        // The tagged item follows, in the place of this one.
        left[depth]!++
    }
    tag = major === TAG ? argument : undefined
  }
  if (at !== bytes.length) refuse('trailing bytes after the value', at)
}

/**
 * @param first the first byte of the tagged item
 * @param content its bytes, if it is a string
 */
function checkTagged(tag: number, first: number, content: Buffer, at: number): void {
  const [major, info] = [first >>> 5, first & 0x1f]
  const demand = (fits: boolean): void => {
    if (!fits) refuse(`a value that does not fit its tag ${tag}`, at)
  }
  const typedArray = TYPED_ARRAYS.find(({ tags }) => tags.includes(tag))
  if (typedArray !== undefined) demand(major === BYTES && content.length % typedArray.elementBytes === 0)
  else if (tag === SET) demand(major === ARRAY)
  else if (tag === MAP_WITH_ANY_KEYS) demand(major === MAP)
  // cbor-x reads an integer of 64 bits as a bigint, and makes no date of that.
  else if (tag === DATE_SECONDS) demand(major === SIMPLE ? info > 24 : major <= NEGATIVE && info < 27)
  else if (tag === DATE_TEXT) demand(major === TEXT && isDateTime(content.toString('latin1')))
  else refuse(`a tag that is not of a date, map, set or typed array: ${tag}`, at)
}

/** From 2⁴² s on, the steps of a float are almost 1 ms wide, and cbor-x can round to the wrong millisecond. */
function checkDateSeconds(seconds: number, at: number): void {
  if (Math.abs(seconds) > 2 ** 42 && !Number.isInteger(seconds))
    refuse('a date with a fraction of a second, over 139,000 years from 1970', at)
}

function isDateTime(text: string): boolean {
  return DATE_TIME.test(text) && !Number.isNaN(Date.parse(text))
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
