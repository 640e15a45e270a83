/**
 * Frames on a byte stream: a length of four bytes (big-endian and signed, as in ZooKeeper's protocol), then the bytes.
 *
 * - A length is checked before memory is allocated. The memory grows with the bytes received, not with the length.
 * - At most one incomplete frame is kept.
 * - A frame that lies within one chunk is a view onto that chunk.
 * - A smaller limit applies until `established()`, so an unidentified sender can occupy only kilobytes.
 * See E8.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { FIRST_FRAME_BYTES_MAX, FRAME_BYTES_MAX } from './transport.ts'

export const FRAME_HEADER_BYTES = 4

/** The four bytes that precede a frame of `length` bytes. */
export function frameHeader(length: number): Uint8Array {
  const header = new Uint8Array(FRAME_HEADER_BYTES)
  writeFrameHeader(header, 0, length)
  return header
}

export function writeFrameHeader(target: Uint8Array, offset: number, length: number): void {
  target[offset] = length >>> 24
  target[offset + 1] = length >>> 16
  target[offset + 2] = length >>> 8
  target[offset + 3] = length
}

interface FrameLimits {
  /** The limit until `established()`. @default FIRST_FRAME_BYTES_MAX (4 KiB) */
  readonly firstFrameBytesMax?: number
  /** @default FRAME_BYTES_MAX (4 MiB) */
  readonly frameBytesMax?: number
  /** The option that sets `frameBytesMax`. The error for a longer frame names it. */
  readonly option?: string
  /**
   * Reassembles all frames that span chunks in one buffer. A frame is then valid only until the next call of `next`.
   * The garbage collector may free that buffer between two frames. @default a new buffer for each frame
   */
  readonly reusesBuffer?: boolean
}

/**
 * `push` a chunk, then take frames with `next` until it returns undefined. Only then push again.
 * The reader pulls frames instead of getting a callback, because it may pause in the middle of a chunk.
 *
 * `next` throws PROTOCOL_ERROR for a length that is negative or above the limit. Then close the connection.
 *
 * @example
 * decoder.push(chunk)
 * for (let frame = decoder.next(); frame !== undefined; frame = decoder.next()) handle(frame)
 */
export class FrameDecoder {
  readonly #frameBytesMax: number
  readonly #option: string | undefined
  readonly #reusesBuffer: boolean
  #spare: WeakRef<Uint8Array> | undefined
  #limit: number
  #chunk: Uint8Array = EMPTY
  #offset = 0
  /** Bytes of an incomplete header that are in `#header`. */
  #headerBytes = 0
  /** Needs no reset: four shifts by eight bits push out an earlier header. */
  #header = 0
  /** The incomplete frame, if it is spread over chunks. */
  #partial: Uint8Array | undefined
  #partialLength = 0
  #partialBytes = 0
  #completed = 0

  constructor(limits: FrameLimits = {}) {
    this.#frameBytesMax = limits.frameBytesMax ?? FRAME_BYTES_MAX
    this.#option = limits.option
    this.#reusesBuffer = limits.reusesBuffer === true
    this.#limit = Math.min(limits.firstFrameBytesMax ?? FIRST_FRAME_BYTES_MAX, this.#frameBytesMax)
  }

  /** Allows frames of up to `frameBytesMax`. */
  established(): void {
    this.#limit = this.#frameBytesMax
  }

  /** The decoder owns the chunk until `next` returns undefined. Bytes left of an earlier chunk come first. */
  push(chunk: Uint8Array): void {
    if (this.#offset < this.#chunk.length) {
      const rest = this.#chunk.subarray(this.#offset)
      const both = enlarged(rest, rest.length + chunk.length)
      both.set(chunk, rest.length)
      chunk = both
    }
    this.#chunk = chunk
    this.#offset = 0
  }

  /** The next whole frame: a view that is valid until the next `push`. */
  next(): Uint8Array | undefined {
    if (this.#partial !== undefined) return this.#fill(this.#partial)
    const length = this.#readLength()
    if (length === undefined) return undefined
    if (length < 0 || length > this.#limit) {
      const option = this.#option !== undefined && this.#limit === this.#frameBytesMax ? ` (${this.#option})` : ''
      throw new ZooKeeperError(
        'PROTOCOL_ERROR',
        `a frame of ${length} bytes; the limit here is ${this.#limit}${option}`,
      )
    }
    const end = this.#offset + length
    if (end <= this.#chunk.length) {
      const frame = this.#chunk.subarray(this.#offset, end)
      this.#offset = end
      this.#completed++
      return frame
    }
    const here = this.#chunk.length - this.#offset
    this.#partial = this.#spare?.deref() ?? new Uint8Array(Math.min(length, Math.max(4 * here, PARTIAL_BYTES_FIRST)))
    this.#partialLength = length
    this.#partialBytes = 0
    return this.#fill(this.#partial)
  }

  /** Whether a frame is incomplete. Valid after `next` has returned undefined. */
  get midFrame(): boolean {
    return this.#partial !== undefined || this.#headerBytes > 0
  }

  /** The announced length of the incomplete frame. While its header is incomplete, the bytes of the header. */
  get partialBytes(): number {
    return this.#partial === undefined ? this.#headerBytes : this.#partialLength
  }

  /** The number of frames returned so far. It distinguishes one incomplete frame from the next. */
  get completed(): number {
    return this.#completed
  }

  #fill(partial: Uint8Array): Uint8Array | undefined {
    const length = this.#partialLength
    const taken = Math.min(length - this.#partialBytes, this.#chunk.length - this.#offset)
    const filled = this.#partialBytes + taken
    const grown =
      filled <= partial.length ? partial : enlarged(partial, Math.min(length, Math.max(filled, 2 * partial.length)))
    grown.set(this.#chunk.subarray(this.#offset, this.#offset + taken), this.#partialBytes)
    this.#offset += taken
    this.#partialBytes = filled
    this.#partial = filled < length ? grown : undefined
    if (filled < length) return this.#exhausted()
    this.#completed++
    if (!this.#reusesBuffer) return grown
    this.#spare = new WeakRef(grown)
    return grown.subarray(0, length)
  }

  #readLength(): number | undefined {
    const chunk = this.#chunk
    const offset = this.#offset
    if (this.#headerBytes === 0 && chunk.length - offset >= FRAME_HEADER_BYTES) {
      this.#offset = offset + FRAME_HEADER_BYTES
      return (chunk[offset]! << 24) | (chunk[offset + 1]! << 16) | (chunk[offset + 2]! << 8) | chunk[offset + 3]!
    }
    while (this.#headerBytes < FRAME_HEADER_BYTES) {
      if (this.#offset === chunk.length) return this.#exhausted()
      this.#header = (this.#header << 8) | chunk[this.#offset++]!
      this.#headerBytes++
    }
    this.#headerBytes = 0
    return this.#header
  }

  /** Releases the chunk, so that an idle connection does not keep it in memory. */
  #exhausted(): undefined {
    this.#chunk = EMPTY
    this.#offset = 0
    return undefined
  }
}

const EMPTY = new Uint8Array(0)
/** The initial buffer of an incomplete frame. It grows with the bytes received, to at most four times their number. */
const PARTIAL_BYTES_FIRST = 4 * 1024

function enlarged(bytes: Uint8Array, length: number): Uint8Array {
  const larger = new Uint8Array(length)
  larger.set(bytes)
  return larger
}
