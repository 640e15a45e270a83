/**
 * Decides which free items go into the next batch of claims of a process, and learns from its result.
 * - Takers that collide choose among more batches of the same priority, so throughput grows with the number of takers.
 * - A batch is bounded by its calls, by the bytes of its read, and by those of its values.
 * - After a refused read, as many items are read singly.
 */
import { isTransient } from '../../client/channel/retry.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { jitter } from '../../platform/waits.ts'
import { callsAtOnce } from '../lease/concurrency-limit.ts'
import { isUnknown } from '../lease/scope.ts'
import { batchBytesMax, inBatches, stepBytes } from './batches.ts'
import { type FreeItem, readItems } from './queue-claim.ts'
import type { QueueContext } from './queue-context.ts'

/** How much `#choice` grows after a collision. It shrinks by 1 after a success. */
const CHOICE_GROWS = 4
const CLAIMS_AT_ONCE = 250
const VALUES_BYTES_MAX = 1024 * 1024

export class ClaimPlanner {
  readonly #context: QueueContext
  /** The number of batches to choose among. */
  #choice = 1
  /** The largest value of the last read. The next values are expected to be like it. */
  #valueBytes = VALUES_BYTES_MAX
  /** How many batches are still to have one item. */
  #singles = 0

  constructor(context: QueueContext) {
    this.#context = context
  }

  /** The most items of the next batch. */
  get sizeMax(): number {
    if (this.#singles > 0) return 1
    const { zk, layout } = this.#context
    const byBytes = Math.min(batchBytesMax(zk) / stepBytes(zk, layout.root), VALUES_BYTES_MAX / this.#valueBytes)
    return callsAtOnce(internalsOf(zk), Math.min(CLAIMS_AT_ONCE, Math.floor(byBytes)))
  }

  /** @param first returns the first free items, and beyond `size` only those of the first priority */
  choose(size: number, first: (most: number) => string[]): string[] {
    const ids = first(size * this.#choice)
    if (ids.length <= size) return ids
    // Squaring favours the first items, so that none waits long.
    const batch = Math.floor((jitter(1, internalsOf(this.#context.zk).random) ** 2 * ids.length) / size)
    return ids.slice(batch * size, (batch + 1) * size)
  }

  /** Reads as many of these items as fit into a batch. */
  async read(ids: readonly string[], signal: AbortSignal): Promise<FreeItem[]> {
    try {
      const items = await readItems(this.#context, ids, signal)
      if (items.length > 0) this.#valueBytes = Math.max(1, ...items.map(({ stat }) => stat.dataLength))
      return inBatches(items, VALUES_BYTES_MAX, ({ stat }) => stat.dataLength)[0] ?? []
    } catch (error) {
      if (ids.length <= 1 || signal.aborted) throw error
      // The answer may have been too large.
      this.#singles = ids.length
      return this.read(ids.slice(0, 1), signal)
    }
  }

  collided(): void {
    this.#choice += CHOICE_GROWS
  }

  /** Takes note of the answer to the first claim of a batch. Throws an error that another attempt would get too. */
  answered(error: unknown): void {
    if (error === undefined) {
      this.#choice = Math.max(1, this.#choice - 1)
      this.#singles = Math.max(0, this.#singles - 1)
    } else if (hasCode(error, 'NODE_EXISTS') || hasCode(error, 'NO_NODE')) this.collided()
    else if (isUnknown(error) || (error instanceof ZooKeeperError && isTransient(error.code))) return
    else throw error
  }
}
