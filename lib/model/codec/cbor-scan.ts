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
 * - `readableCbor` also accepts indefinite lengths and keys of any type, which other encoders write.
 */
import { isUtf8 } from 'node:buffer'
import { ZooKeeperError } from '../errors.ts'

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
const INDEFINITE = 31
const BREAK = 0xff
/** The type of a string, and its length in 32 bits. */
const JOINED_HEAD_BYTES = 5
const MAP_TAG = Buffer.of(0xd9, 0x01, 0x03)
/** Tag 55799, which only says that CBOR follows. */
const SELF_DESCRIBED = 0xd9d9f7

/** Replaces the bytes [from, to). */
interface Edit {
  readonly from: number
  readonly to: number
  readonly bytes: Buffer
}

/**
 * Validates a value of any encoder, and returns it in a form that cbor-x reads without loss. Throws CODEC_ERROR.
 * The chunks of a string are joined. A map with a key that is no text gets the tag of a `Map`.
 */
export function readableCbor(given: Buffer): Buffer {
  const bytes = given.length > 3 && bigEndian(given, 0, 3) === SELF_DESCRIBED ? given.subarray(3) : given
  const edits: Edit[] = []
  scanCbor(bytes, edits)
  if (edits.length === 0) return bytes
  edits.sort((a, b) => a.from - b.from)
  const parts = edits.flatMap((edit, index) => [bytes.subarray(edits[index - 1]?.to ?? 0, edit.from), edit.bytes])
  return Buffer.concat([...parts, bytes.subarray(edits.at(-1)!.to)])
}

/**
 * Throws CODEC_ERROR unless `bytes` is exactly one allowed item.
 * @param edits allows the forms of other encoders, and gets the changes that cbor-x needs for them
 */
export function scanCbor(bytes: Buffer, edits?: Edit[]): void {
  /** The items left at each depth; negative for an indefinite length. In a map, a key is next if that is even. */
  const left = [1]
  const inMap = [false]
  /** Where the map at each depth begins, as long as it can be an object. */
  const objectAt: (number | undefined)[] = [undefined]
  let depth = 0
  let at = 0
  /** The tag of the next item. */
  let tag: number | undefined
  while (depth >= 0) {
    if (left[depth] === 0) {
      depth--
      continue
    }
    const isEven = (left[depth]! & 1) === 0
    if (left[depth]! < 0 && bytes[at] === BREAK) {
      if (tag !== undefined || (inMap[depth] && !isEven)) refuse('a break in place of a value', at)
      left[depth] = 0
      at++
      continue
    }
    const key = objectAt[depth] !== undefined && isEven
    const start = at
    left[depth]!--
    if (at >= bytes.length) refuse('ends too early', at)
    const first = bytes[at]!
    const major = first >>> 5
    const info = first & 0x1f
    const isIndefinite = info === INDEFINITE && edits !== undefined && major >= BYTES && major <= MAP
    const argumentBytes = isIndefinite ? 0 : argumentBytesAt(bytes, at)
    const argument = argumentBytes === 0 ? info : bigEndian(bytes, at + 1, argumentBytes)
    if (key && major !== TEXT) {
      if (edits === undefined) refuse('a key that is not text', at)
      edits.push({ from: objectAt[depth]!, to: objectAt[depth]!, bytes: MAP_TAG })
      objectAt[depth] = undefined
    }
    at += 1 + argumentBytes
    const remain = bytes.length - at
    const joined = isIndefinite && major <= TEXT ? joinChunks(bytes, start, key) : undefined
    if (tag !== undefined)
      checkTagged(
        tag,
        first,
        joined?.bytes.subarray(JOINED_HEAD_BYTES) ?? bytes.subarray(at, at + Math.min(argument, remain)),
        at,
      )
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
        if (joined !== undefined) {
          edits!.push(joined)
          at = joined.to
          break
        }
        if (argument > remain) refuse('string longer than its input', at)
        if (major === TEXT) checkText(bytes, at, at + argument, key)
        at += argument
        break
      case ARRAY:
      case MAP: {
        const items = isIndefinite ? -2 : major === MAP ? 2 * argument : argument
        if (items > remain) refuse('more items than bytes', at)
        depth++
        if (depth > CBOR_DEPTH_MAX) refuse('nested too deep', at)
        left[depth] = items
        inMap[depth] = major === MAP
        objectAt[depth] = major === MAP && tag !== MAP_WITH_ANY_KEYS ? start : undefined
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

function argumentBytesAt(bytes: Buffer, at: number): number {
  const info = bytes[at]! & 0x1f
  if (info > 27) refuse('indefinite or reserved length', at)
  const count = info < 24 ? 0 : 1 << (info - 24)
  if (count >= bytes.length - at) refuse('ends too early', at)
  return count
}

/** Validates the string of indefinite length at `from`, and returns the edit that gives it a definite one. */
function joinChunks(bytes: Buffer, from: number, key: boolean): Edit {
  const major = bytes[from]! >>> 5
  const chunks: Buffer[] = [Buffer.of((major << 5) | 26, 0, 0, 0, 0)]
  let at = from + 1
  while (bytes[at] !== BREAK) {
    const count = argumentBytesAt(bytes, at)
    if (bytes[at]! >>> 5 !== major) refuse('a chunk of another type than its string', at)
    const length = count === 0 ? bytes[at]! & 0x1f : bigEndian(bytes, at + 1, count)
    at += 1 + count
    if (length > bytes.length - at) refuse('string longer than its input', at)
    if (major === TEXT) checkText(bytes, at, at + length, false)
    if (length > 0) chunks.push(bytes.subarray(at, at + length))
    at += length
  }
  const joined = Buffer.concat(chunks)
  joined.writeUInt32BE(joined.length - JOINED_HEAD_BYTES, 1)
  if (key && major === TEXT && PROTO.equals(joined.subarray(JOINED_HEAD_BYTES))) refuse('a key __proto__', from)
  return { from, to: at + 1, bytes: joined }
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
