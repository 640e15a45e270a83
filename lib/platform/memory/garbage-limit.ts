/**
 * Keeps a copy of the whole tree, as for an upload, a restore or a snapshot, within the memory of its container (A50).
 * Each step of such a copy leaves a buffer behind, and V8 lets about 64 MiB of them pile up whatever the limit is.
 * - It collects garbage only during a large copy. With ample memory, the collections of V8 come first.
 * - The garbage belongs to a thread, so all peers of a thread share one limit.
 */
import type { MemoryGauge } from '../memory-gauge.ts'

const MIB = 1024 * 1024
/** A collection is due when the buffers have grown by this share of the free memory, and by these bytes. */
const GROWTH = { share: 1 / 3, bytesMin: 12 * MIB }
/** A copy is measured after so many bytes, so a small one never is. */
const UNMEASURED_BYTES_MAX = 256 * 1024
/** Collecting a larger heap could cost a leader its role. */
export const QUICK_HEAP_BYTES_MAX = 128 * MIB

export interface GarbageGauge extends MemoryGauge {
  /** The bytes of this thread's buffers, with those that are garbage. */
  buffers(): number
}

export class GarbageLimit {
  readonly #gauge: GarbageGauge
  /** The fewest bytes of buffers since the last collection. */
  #leastBytes = Number.POSITIVE_INFINITY
  #collects = true

  constructor(gauge: GarbageGauge) {
    this.#gauge = gauge
  }

  /** Yields the same chunks, and pauses between them for the collections. */
  async *during<T extends Uint8Array>(chunks: AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
    let bytes = 0
    for await (const chunk of chunks) {
      yield chunk
      bytes += chunk.length
      if (bytes < UNMEASURED_BYTES_MAX) continue
      bytes = 0
      if (this.#isDue()) await this.#collect()
    }
  }

  #isDue(): boolean {
    const buffers = this.#gauge.buffers()
    this.#leastBytes = Math.min(this.#leastBytes, buffers)
    const growth = buffers - this.#leastBytes
    if (!this.#collects || growth < GROWTH.bytesMin) return false
    const [resident, heap] = [this.#gauge.resident(), this.#gauge.heap()]
    if (resident === undefined || heap === undefined) return false
    return growth >= GROWTH.share * (resident.limit - resident.used) && heap.used <= QUICK_HEAP_BYTES_MAX
  }

  async #collect(): Promise<void> {
    // The step is optional. Without it, the copy takes the memory that V8 allows.
    await this.#gauge.collect().catch(() => (this.#collects = false))
    this.#leastBytes = this.#gauge.buffers()
  }
}

let ofThread: GarbageLimit | undefined

/** A real peer calls it before it reads any tree. Peers on virtual time must not wait for a collection. */
export function limitGarbage(newGauge: () => GarbageGauge): void {
  ofThread ??= new GarbageLimit(newGauge())
}

/** As `GarbageLimit.during`, if this thread has a limit. */
export function withLimitedGarbage<T extends Uint8Array>(
  chunks: AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  return ofThread?.during(chunks) ?? chunks
}
