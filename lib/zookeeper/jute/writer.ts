/**
 * Writes Jute. Frames accumulate in one buffer, so an event-loop turn needs only one socket write.
 *
 * - Bytes that `take` returned are never overwritten.
 * - Between frames at most a small block is kept.
 * - A frame's length is filled in when the frame ends.
 */
import { invariant } from '../../model/invariant.ts'

const NONE = Buffer.alloc(0)
const BLOCK_BYTES_MIN = 1024
/** A larger block is dropped after `take`, so one large response does not pin its memory to the connection. */
const BLOCK_BYTES_KEPT_MAX = 16 * 1024
const NULL = -1
/** A loop writes a string of this length faster than a native call does. */
const LOOP_UNITS_MAX = 48
const SURROGATE = /[\ud800-\udfff]/

export class JuteWriter {
  readonly #asJava: boolean
  #block: Buffer = NONE
  #at = 0
  #frameAt = 0

  /**
   * @param asJava writes characters beyond U+FFFF like ZooKeeper's server: each surrogate on its own (CESU-8).
   * Java cannot decode those back, so stored text is written in UTF-8.
   */
  constructor(asJava = false) {
    this.#asJava = asJava
  }

  /** The bytes written since the last `take`. */
  get length(): number {
    return this.#at
  }

  begin(): void {
    this.#frameAt = this.#at
    this.int(0)
  }

  end(): void {
    putInt(this.#block, this.#frameAt, this.#at - this.#frameAt - 4)
  }

  /** Everything written since the last call. */
  take(): Uint8Array {
    const taken = this.#block.subarray(0, this.#at)
    this.#block = this.#block.buffer.byteLength > BLOCK_BYTES_KEPT_MAX ? NONE : this.#block.subarray(this.#at)
    this.#at = 0
    return taken
  }

  /** Releases the block if nothing is buffered. */
  rest(): void {
    if (this.#at === 0) this.#block = NONE
  }

  byte(value: number): void {
    const at = this.#reserve(1)
    this.#block[at] = value
  }

  bool(value: boolean): void {
    this.byte(value ? 1 : 0)
  }

  int(value: number): void {
    invariant((value | 0) === value, 'a signed 32-bit integer')
    const at = this.#reserve(4)
    putInt(this.#block, at, value)
  }

  /** A signed integer of at most 53 bits. */
  long(value: number): void {
    this.words(Math.floor(value / 0x100000000), value)
  }

  /** 64 bits, the higher 32 first. */
  words(high: number, low: number): void {
    const at = this.#reserve(8)
    putInt(this.#block, at, high)
    putInt(this.#block, at + 4, low)
  }

  buffer(value: Uint8Array | null): void {
    if (value === null) return this.int(NULL)
    this.int(value.length)
    const at = this.#reserve(value.length)
    this.#block.set(value, at)
  }

  text(value: string | null): void {
    if (value === null) return this.int(NULL)
    // A UTF-16 unit takes three bytes at most.
    const at = this.#reserve(4 + 3 * value.length)
    // Without surrogates, both ways give the same bytes.
    const byUnits = SURROGATE.test(value) ? this.#asJava : value.length <= LOOP_UNITS_MAX
    const written = byUnits ? writeUnits(value, this.#block, at + 4) : this.#block.write(value, at + 4)
    putInt(this.#block, at, written)
    this.#at = at + 4 + written
  }

  #reserve(bytes: number): number {
    const at = this.#at
    if (this.#block.length - at < bytes) {
      const larger = Buffer.allocUnsafeSlow(Math.max(BLOCK_BYTES_MIN, 2 * (at + bytes)))
      larger.set(this.#block.subarray(0, at))
      this.#block = larger
    }
    this.#at = at + bytes
    return at
  }
}

/** The low 32 bits, big-endian. `writeInt32BE` would check the value and the room again. */
function putInt(room: Uint8Array, at: number, value: number): void {
  room[at] = value >>> 24
  room[at + 1] = value >>> 16
  room[at + 2] = value >>> 8
  room[at + 3] = value
}

/** Encodes each UTF-16 unit as if it were a character. */
function writeUnits(value: string, room: Uint8Array, start: number): number {
  let at = start
  for (let index = 0; index < value.length; index++) {
    const unit = value.charCodeAt(index)
    if (unit < 0x80) room[at++] = unit
    else {
      if (unit < 0x800) room[at++] = 0xc0 | (unit >> 6)
      else {
        room[at++] = 0xe0 | (unit >> 12)
        room[at++] = 0x80 | ((unit >> 6) & 0x3f)
      }
      room[at++] = 0x80 | (unit & 0x3f)
    }
  }
  return at - start
}
