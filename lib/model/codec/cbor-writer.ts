/**
 * Writes vivarium's subset of CBOR (RFC 8949, docs/internals/format.md). A value has exactly one encoding, the
 * shortest.
 *
 * - The subset is 32-bit integers, byte and text strings, arrays, null, true and false, with definite lengths.
 * - Each encoded value (a piece) follows the previous one in a slab. Returned bytes are not overwritten before `reuse`.
 * - A large piece gets a buffer of its own, so that a small neighbour does not keep it alive.
 * - A value outside the subset is a programmer error: the client, jute and the decoders refuse it earlier.
 * docs/internals/format.md and benchmarks/spikes/README.md say why this is not cbor-x.
 */
import { invariant } from '../invariant.ts'
import { crc32 } from './checksum.ts'

const SLAB_BYTES = 64 * 1024
const NOTHING = Buffer.alloc(0)

export class CborWriter {
  private readonly slabBytes: number
  private readonly allocate: (bytes: number) => Buffer
  private slab: Buffer = NOTHING
  /** The slab's whole ArrayBuffer, cached because reading `slab.buffer` is a call into the runtime. */
  private memory: ArrayBufferLike = NOTHING.buffer
  private view = new DataView(this.memory)
  private capacity = 0
  private start = 0
  private at = 0
  /** The slab contains a single large piece. */
  private alone = false
  private tail: Uint8Array | undefined

  /** @param allocate returns a slab of that size, which must span its whole ArrayBuffer */
  constructor(slabBytes = SLAB_BYTES, allocate: (bytes: number) => Buffer = Buffer.allocUnsafeSlow) {
    this.slabBytes = slabBytes
    this.allocate = allocate
  }

  /** Begins a new piece and drops an unfinished one. */
  begin(): void {
    this.start = this.at
    this.tail = undefined
  }

  /** Refills the slab from its start. Call it only when no earlier piece is in use. */
  reuse(): void {
    this.at = 0
  }

  /** Returns the piece since `begin`. */
  finish(): Uint8Array {
    const piece = new Uint8Array(this.memory, this.start, this.at - this.start)
    if (this.alone) {
      this.use(NOTHING)
      this.at = 0
      this.alone = false
    }
    return piece
  }

  /** As `finish`, with the bytes given to `lastBytes` as a second part, not copied. */
  finishParts(): readonly Uint8Array[] {
    const { tail } = this
    this.tail = undefined
    return tail === undefined ? [this.finish()] : [this.finish(), tail]
  }

  /** Ends the piece with the CRC32 of all of it. */
  finishSealed(): Uint8Array {
    this.fixed32(crc32(this.slab, this.start, this.at))
    return this.finish()
  }

  uint(value: number): void {
    invariant(value >>> 0 === value, 'not an unsigned integer of 32 bits')
    this.head(0x00, value)
  }

  /** Signed, 32 bits. */
  int(value: number): void {
    invariant((value | 0) === value, 'not a signed integer of 32 bits')
    if (value >= 0) this.head(0x00, value)
    else this.head(0x20, -1 - value)
  }

  /** Two items, high and low, for a time or count that may exceed 32 bits. */
  uint53(value: number): void {
    invariant(Number.isSafeInteger(value) && value >= 0, 'not an unsigned integer of 53 bits')
    this.head(0x00, Math.floor(value / 0x100000000))
    this.head(0x00, value >>> 0)
  }

  /** The head of an array; its items follow. */
  array(items: number): void {
    this.head(0x80, items)
  }

  bool(value: boolean): void {
    this.fixed8(value ? 0xf5 : 0xf4)
  }

  null(): void {
    this.fixed8(0xf6)
  }

  bytes(value: Uint8Array): void {
    this.head(0x40, value.length)
    this.raw(value)
  }

  /** Writes one byte string that is given in parts. */
  joinedBytes(parts: readonly Uint8Array[]): void {
    const length = parts.reduce((sum, part) => sum + part.length, 0)
    this.head(0x40, length)
    this.reserve(length)
    for (const part of parts) this.raw(part)
  }

  /** Writes a byte string that is given as a string with one code unit per byte. */
  latin1(value: string): void {
    const { length } = value
    this.head(0x40, length)
    this.reserve(length)
    this.at += this.slab.write(value, this.at, length, 'latin1')
  }

  /** Writes the last item of a message. Its bytes are not copied: they go out as a separate part. */
  lastBytes(value: Uint8Array): void {
    this.head(0x40, value.length)
    this.tail = value
  }

  text(value: string): void {
    const length = value.length
    this.reserve(5 + length)
    const before = this.at
    this.head(0x60, length)
    const { slab } = this
    let at = this.at
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i)
      if (code > 0x7f) {
        this.at = before
        this.longText(value)
        return
      }
      slab[at++] = code
    }
    this.at = at
  }

  /** Copies bytes that are already encoded. */
  raw(value: Uint8Array): void {
    this.reserve(value.length)
    this.slab.set(value, this.at)
    this.at += value.length
  }

  fixed8(value: number): void {
    this.reserve(1)
    this.slab[this.at++] = value
  }

  /** Four bytes, big-endian. This is not CBOR. The fixed headers of records use it. */
  fixed32(value: number): void {
    this.reserve(4)
    this.view.setUint32(this.at, value)
    this.at += 4
  }

  /** Eight bytes, big-endian. */
  fixed53(value: number): void {
    invariant(Number.isSafeInteger(value) && value >= 0, 'not an unsigned integer of 53 bits')
    this.fixed32(Math.floor(value / 0x100000000))
    this.fixed32(value >>> 0)
  }

  /** Bytes written since `begin`. */
  get length(): number {
    return this.at - this.start
  }

  /** Overwrites four bytes whose value was unknown when they were written. `offset` counts from `begin`. */
  patch32(offset: number, value: number): void {
    this.view.setUint32(this.start + offset, value)
  }

  private head(major: number, value: number): void {
    this.reserve(5)
    const { view, at } = this
    if (value < 24) {
      view.setUint8(at, major | value)
      this.at = at + 1
    } else if (value < 0x100) {
      view.setUint16(at, ((major | 24) << 8) | value)
      this.at = at + 2
    } else if (value < 0x10000) {
      view.setUint8(at, major | 25)
      view.setUint16(at + 1, value)
      this.at = at + 3
    } else {
      view.setUint8(at, major | 26)
      view.setUint32(at + 1, value)
      this.at = at + 5
    }
  }

  /**
   * As `text`, by a call into the runtime: for text that is long or not ASCII. A lone surrogate has no UTF-8 form: it
   * would be read as another string, and replicas would differ.
   */
  longText(value: string): void {
    invariant((value as { isWellFormed?(): boolean }).isWellFormed?.() !== false, 'text with a lone surrogate')
    const length = Buffer.byteLength(value)
    this.head(0x60, length)
    this.reserve(length)
    this.at += this.slab.write(value, this.at, length, 'utf8')
  }

  private reserve(bytes: number): void {
    if (this.at + bytes > this.capacity) this.renew(bytes)
  }

  /** Moves the unfinished piece to a new slab. Doubling the size keeps the copying linear. */
  private renew(bytes: number): void {
    const used = this.at - this.start
    const needed = used + bytes
    this.alone = needed > this.slabBytes / 4
    const size = this.alone ? Math.max(needed + 1024, 2 * used) : this.slabBytes
    const next = this.allocate(size)
    this.slab.copy(next, 0, this.start, this.at)
    this.use(next)
    this.start = 0
    this.at = used
  }

  private use(slab: Buffer): void {
    this.slab = slab
    this.memory = slab.buffer
    this.view = new DataView(this.memory)
    this.capacity = slab.length
  }
}
