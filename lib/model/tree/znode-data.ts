import { copyBytes } from '../copy-bytes.ts'

/**
 * The data of a znode in memory. Short data is a string with one code unit per byte, which V8 stores compactly.
 *
 * - A Uint8Array costs a few hundred bytes and a microsecond more (benchmarks/spikes/README.md).
 * - A string has only code units below 256.
 * - Both forms mean the same bytes, and both have `length`. A tree keeps what `keepData` returned.
 */
export type ZnodeData = Uint8Array | string | null

/** Longer data stays a Uint8Array. A string would save no memory and would be slower to turn into bytes. */
export const DATA_AS_STRING_MAX = 512

/**
 * Where a znode that is being loaded has its short data, so that they reach the table without becoming a string. The
 * znode's own `data` is then empty. One object serves all znodes of a load.
 */
export interface ZnodeSource {
  view: DataView
  dataStart: number
  /** 0 if the data are null or long. The znode has those itself. */
  dataBytes: number
  /** The length of the path in UTF-8. */
  pathBytes: number
  /** `pathState` of the path. */
  pathState: number
}

/** A copy into it costs less than a `Buffer` on the caller's memory. */
const scratch = Buffer.alloc(DATA_AS_STRING_MAX)

/** The form that a tree keeps. The caller must not change `bytes` afterwards. */
export function keepData(bytes: ZnodeData): ZnodeData {
  if (bytes === null || typeof bytes === 'string' || bytes.length > DATA_AS_STRING_MAX) return bytes
  scratch.set(bytes)
  return scratch.toString('latin1', 0, bytes.length)
}

/** The UTF-8 bytes of a text, in the form that a tree keeps. */
export function dataOfText(text: string): ZnodeData {
  return keepData(new TextEncoder().encode(text))
}

/** Copies bytes[start, end) for a request or a txn. The copy is short-lived: a tree keeps short data as a string. */
export function copyData(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const length = end - start
  // This constructor does not zero the memory before it copies.
  if (length > DATA_AS_STRING_MAX) return new Uint8Array(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length))
  const copy = briefBytes(length)
  copyBytes(bytes, start, end, copy, 0)
  return copy
}

/** Read or copy the result, but never change it. Long data belongs to the tree, and short data shares a buffer. */
export function bytesOfData(data: ZnodeData): Uint8Array | null {
  return typeof data === 'string' ? bytesOfString(data) : data
}

const SLAB_BYTES = 8192
/** Node.js writes longer strings faster than a loop does: 100 bytes in 0.24 µs, a loop in 0.45 µs (measured). */
const LOOP_MAX = 32
const EMPTY = new Uint8Array(0)
let slab = Buffer.alloc(0)
/** Reading `slab.buffer` is a call into the runtime. */
let slabBuffer = slab.buffer
let used = 0

function bytesOfString(text: string): Uint8Array {
  const { length } = text
  const bytes = briefBytes(length)
  if (length > LOOP_MAX) slab.write(text, bytes.byteOffset, length, 'latin1')
  else for (let at = 0; at < length; at++) bytes[at] = text.charCodeAt(at)
  return bytes
}

/**
 * An array that shares its buffer with others. A new array of 100 bytes takes 1.4 µs, a view of an existing buffer 0.15
 * µs (measured). Each view keeps 8 KiB alive.
 */
function briefBytes(length: number): Uint8Array {
  if (length === 0) return EMPTY
  if (used + length > slab.length) {
    slab = Buffer.alloc(Math.max(SLAB_BYTES, length))
    slabBuffer = slab.buffer
    used = 0
  }
  const start = used
  used += length
  return new Uint8Array(slabBuffer, start, length)
}

/**
 * The largest data that a Java client can read.
 * The client refuses an answer of `jute.maxbuffer` bytes or more. Some versions accept exactly that many.
 * An answer contains the data, a header (16 bytes), a length (4) and the Stat (68).
 *
 * @param juteMaxBuffer of the client, in bytes. @default 1_048_575, as in ZooKeeper
 * @example readableByJava() // 1_048_486
 */
export function readableByJava(juteMaxBuffer = 0xfffff): number {
  return Math.max(1, juteMaxBuffer - 1 - 16 - 4 - 68)
}
