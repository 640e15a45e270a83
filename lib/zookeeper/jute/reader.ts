/**
 * Reads Jute, ZooKeeper's encoding: fixed-width big-endian numbers, length-prefixed strings and buffers, no tags.
 *
 * - A length is checked against the remaining bytes before it is used, so a false length allocates nothing.
 * - The only error is PROTOCOL_ERROR.
 * - Buffers are copied, because the frame is a view of the socket's read buffer.
 * - Bytes after the last field are ignored: a later version may add fields.
 * ZooKeeper: BinaryInputArchive.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { type SessionId, sessionIdFromWords } from '../../model/ids.ts'
import { copyData } from '../../model/tree/znode-data.ts'
import type { Zxid } from '../../model/zxid.ts'
import { NO_ZXID } from './op-codes.ts'

/** Decodes like Java: invalid UTF-8 becomes U+FFFD, which no path may have. A BOM is an ordinary character. */
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
const EMPTY = new Uint8Array(0)
const NULL = -1
/** A slice keeps its parent string in memory, so `texts` slices only from short strings. */
const RUN_BYTES = 256

export class JuteReader {
  readonly #frame: Buffer
  #at = 0

  constructor(frame: Uint8Array) {
    this.#frame = Buffer.isBuffer(frame) ? frame : Buffer.from(frame.buffer, frame.byteOffset, frame.length)
  }

  get remaining(): number {
    return this.#frame.length - this.#at
  }

  byte(): number {
    return this.#frame[this.#take(1)]!
  }

  /** Any byte but 0 is true. */
  bool(): boolean {
    return this.byte() !== 0
  }

  int(): number {
    const at = this.#take(4)
    const frame = this.#frame
    return (frame[at]! << 24) | (frame[at + 1]! << 16) | (frame[at + 2]! << 8) | frame[at + 3]!
  }

  /** 64 signed bits as a double, for times: exact up to 2⁵³, rounded beyond. */
  long(): number {
    return this.int() * 0x100000000 + (this.int() >>> 0)
  }

  /** 64 bits as a zxid. */
  zxid(): Zxid {
    const epoch = this.int()
    const counter = this.int()
    return epoch === -1 && counter === -1 ? NO_ZXID : { epoch: epoch >>> 0, counter: counter >>> 0 }
  }

  session(): SessionId {
    return sessionIdFromWords(this.int() >>> 0, this.int() >>> 0)
  }

  buffer(): Uint8Array | null {
    const length = this.#length('buffer')
    if (length === NULL) return null
    const at = this.#take(length)
    return length === 0 ? EMPTY : Uint8Array.prototype.slice.call(this.#frame, at, at + length)
  }

  /** A buffer with the data of a znode, in a request. */
  data(): Uint8Array | null {
    const length = this.#length('buffer')
    if (length === NULL) return null
    const at = this.#take(length)
    return copyData(this.#frame, at, at + length)
  }

  text(): string | null {
    const length = this.#length('string')
    if (length === NULL) return null
    const start = this.#take(length)
    const end = this.#at
    const frame = this.#frame
    return isAscii(frame, start, end) ? frame.toString('latin1', start, end) : utf8.decode(frame.subarray(start, end))
  }

  /** A vector of non-null strings. They are sliced from one decoded string, since each decoding is a native call. */
  texts(): string[] {
    const count = this.count(4) ?? 0
    const texts: string[] = []
    const frame = this.#frame
    let run = ''
    let runStart = 0
    while (texts.length < count) {
      const length = this.#length('string')
      if (length === NULL) this.fail('unexpected null string')
      const start = this.#take(length)
      const end = this.#at
      if (end > runStart + run.length) {
        runStart = start
        run = frame.toString('latin1', start, Math.max(end, start + RUN_BYTES))
      }
      texts.push(
        isAscii(frame, start, end)
          ? run.slice(start - runStart, end - runStart)
          : utf8.decode(frame.subarray(start, end)),
      )
    }
    return texts
  }

  /** The number of items that follow, each of at least `bytesMin` bytes. Null for a null vector. */
  count(bytesMin: number): number | null {
    const count = this.int()
    if (count === NULL) return null
    if (count < 0 || count * bytesMin > this.remaining) this.fail(`a vector of ${count} items`)
    return count
  }

  fail(why: string): never {
    throw new ZooKeeperError('PROTOCOL_ERROR', `${why} (byte ${this.#at})`)
  }

  #length(what: string): number {
    const length = this.int()
    if (length < NULL || length > this.remaining) this.fail(`a ${what} of ${length} bytes`)
    return length
  }

  #take(bytes: number): number {
    if (bytes > this.remaining) this.fail('ends too early')
    const at = this.#at
    this.#at += bytes
    return at
  }
}

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! > 0x7f) return false
  return true
}
