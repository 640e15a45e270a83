/**
 * Gathers the frames of one turn of the event loop into few buffers.
 *
 * - Small parts are copied together. Large ones are not copied.
 * - Bytes that were taken are not overwritten before `reuse`.
 */
import { FRAME_HEADER_BYTES, writeFrameHeader } from '../lib/platform/transport/frame.ts'

/** Parts of at least this size are not copied. For smaller ones, a copy is cheaper than a longer writev. */
const OWN_WRITE_BYTES = 16 * 1024
/** Blocks begin small, because many connections send little. They double as they fill up. */
const BLOCK_BYTES_MIN = 4 * 1024
const BLOCK_BYTES_MAX = 64 * 1024

export class WriteBatch {
  #block = Buffer.alloc(0)
  #start = 0
  #end = 0
  #nextBlockBytes = BLOCK_BYTES_MIN
  #slices: Uint8Array[] = []
  #bytes = 0

  /** Bytes gathered since the last `take`. */
  get bytes(): number {
    return this.#bytes
  }

  /** Adds a frame. `length` is the sum of its parts. */
  add(parts: readonly Uint8Array[], length: number): void {
    this.#reserve(FRAME_HEADER_BYTES)
    writeFrameHeader(this.#block, this.#end, length)
    this.#end += FRAME_HEADER_BYTES
    this.#bytes += FRAME_HEADER_BYTES + length
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i]!
      if (part.length >= OWN_WRITE_BYTES) {
        this.#cut()
        this.#slices.push(part)
      } else {
        this.#reserve(part.length)
        this.#block.set(part, this.#end)
        this.#end += part.length
      }
    }
  }

  /** Returns everything gathered, in order, and empties the batch. */
  take(): readonly Uint8Array[] {
    this.#cut()
    const slices = this.#slices
    this.#slices = []
    this.#bytes = 0
    return slices
  }

  /**
   * Call this when the taken bytes are no longer referenced, so that their block is refilled. New blocks would bring
   * V8's next full collection closer, although they are short-lived.
   */
  reuse(): void {
    if (this.#bytes > 0) return
    this.#start = 0
    this.#end = 0
  }

  #reserve(bytes: number): void {
    if (this.#block.length - this.#end >= bytes) return
    this.#cut()
    this.#block = Buffer.allocUnsafeSlow(Math.max(this.#nextBlockBytes, bytes))
    this.#nextBlockBytes = Math.min(this.#nextBlockBytes * 2, BLOCK_BYTES_MAX)
    this.#start = 0
    this.#end = 0
  }

  #cut(): void {
    if (this.#end === this.#start) return
    this.#slices.push(this.#block.subarray(this.#start, this.#end))
    this.#start = this.#end
  }
}
