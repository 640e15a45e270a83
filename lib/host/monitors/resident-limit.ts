/**
 * Decides whether the tree may grow in the memory of its container (D13). Most of a tree lies outside the heap.
 * - A small tree is never refused, however much the application takes.
 * - A process keeps the memory of deleted znodes, and uses it again. So deletes end a refusal although the resident
 *   memory does not fall, and the tree may grow back to a little below its former size.
 */
import type { MemoryLevel } from '../../core/input.ts'
import type { MemoryUse } from '../../platform/memory-gauge.ts'

// Shares of the limit.
export const RESIDENT_REFUSES = 0.85
const RESIDENT_RESUMES = 0.8
// Shares of the tree's size at the start of the last refusal.
const TREE_RESUMES = 0.9
const TREE_REFUSES_AGAIN = 0.95
/** What Node.js and a peer take without a tree. */
const BASE_BYTES = 64 * 1024 * 1024

/** With its log and a backup in flight, a tree takes up to four times its size. */
function largeTreeBytes(limit: number): number {
  return Math.max((limit - BASE_BYTES) / 4, limit / 8)
}

export class ResidentLimit {
  level: MemoryLevel = 'ample'
  /** The bytes of the tree at the start of the last refusal. 0 once the process has room. */
  #refusedAt = 0

  review({ used, limit }: MemoryUse, treeBytes: number): void {
    if (used < RESIDENT_RESUMES * limit) this.#refusedAt = 0
    if (this.level === 'full' && this.#refusedAt > 0 && treeBytes > TREE_RESUMES * this.#refusedAt) return
    const treeBytesMax = Math.max(largeTreeBytes(limit), TREE_REFUSES_AGAIN * this.#refusedAt)
    if (used > RESIDENT_REFUSES * limit && treeBytes > treeBytesMax) {
      this.level = 'full'
      this.#refusedAt = treeBytes
    } else {
      // A leader whose container is full hands over only to members with ample room (core/zab/local-health.ts).
      this.level = treeBytes > TREE_RESUMES * largeTreeBytes(limit) ? 'near' : 'ample'
    }
  }
}
