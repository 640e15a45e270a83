/**
 * Decides which free items go into the next claim of a process, and learns from its result.
 * - Takers that collide choose among more batches of the same priority, so throughput grows with the number of takers.
 * - A batch is bounded by the bytes of its steps, and by those of its values.
 * - After a refused batch, as many items are claimed singly. So each error belongs to one item.
 */
import { isTransient } from '../../client/channel/retry.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { jitter } from '../../platform/waits.js'
import { isUnknown } from '../lease/scope.js'
import { batchBytesMax, inBatches, stepBytes } from './batches.js'
import { type FreeItem, readItems } from './queue-claim.js'
import type { QueueContext } from './queue-item.js'

/** How much `#choice` grows after a collision. It shrinks by 1 after a success. */
const CHOICE_GROWS = 4
const VALUES_BYTES_MAX = 1024 * 1024

export class ClaimPlanner {
  readonly #context: QueueContext
  /** The number of batches to choose among. */
  #choice = 1
  /** The largest value of the last read. The next values are expected to be like it. */
  #valueBytes = VALUES_BYTES_MAX
  /** How many claims are still to have one item. */
  #singles = 0

  constructor(context: QueueContext) {
    this.#context = context
  }

  /** The most items of the next claim. */
  get sizeMax(): number {
    if (this.#singles > 0) return 1
    const { zk, layout, folders, name } = this.#context
    const itemBytes = 2 * stepBytes(zk, layout.root, folders.lastAcl) + Buffer.byteLength(name)
    return Math.max(1, Math.floor(Math.min(batchBytesMax(zk) / itemBytes, VALUES_BYTES_MAX / this.#valueBytes)))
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
      if (ids.length === 1 || signal.aborted) throw error
      // The answer may have been too large.
      this.#singles = ids.length
      return this.read(ids.slice(0, 1), signal)
    }
  }

  collided(): void {
    this.#choice += CHOICE_GROWS
  }

  /** Takes note of the answer to a claim of `size` items. Throws an error that another attempt would get too. */
  answered(size: number, error: unknown): void {
    if (error === undefined) {
      this.#choice = Math.max(1, this.#choice - 1)
      this.#singles = Math.max(0, this.#singles - 1)
    } else if (hasCode(error, 'NODE_EXISTS') || hasCode(error, 'NO_NODE')) this.collided()
    else if (isUnknown(error) || (error instanceof ZooKeeperError && isTransient(error.code))) return
    else if (size > 1 && !hasCode(error, 'SESSION_EXPIRED')) this.#singles = size
    else throw error
  }
}
