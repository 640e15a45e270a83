/**
 * Ids that are unique across processes. They are reserved from a counter in blocks before use, so a crash loses the
 * rest of a block and no id is issued twice.
 */

import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { onAbort } from '../../platform/waits.ts'
import { type AclOptions, aclOption, checkNames } from '../lease/recipe-options.ts'
import { type WaitOptions, withClientTimeout, withLimits } from '../lease/scope.ts'
import { SharedWork, unlessCancelled } from '../lease/shared-work.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { IdBlocks } from './id-blocks.ts'

/** Options of an `IdAllocator`. */
export interface IdAllocatorOptions extends AclOptions {
  /** How many ids one write reserves, from 1 to 1,000,000. @default 100 */
  readonly block?: number | undefined
}

const BLOCK_MAX = 1_000_000

interface Waiter {
  readonly signal: AbortSignal
  readonly resolve: (id: number) => void
  readonly reject: (error: unknown) => void
}

/**
 * Issues ids that are unique across processes, most of them without a write.
 *
 * @example
 * const ids = new IdAllocator(zk, '/ids/orders')
 * const id = await ids.next()
 */
export class IdAllocator {
  /** The znode of the counter. */
  readonly path: string
  readonly #internals: ClientInternals
  readonly #blocks: IdBlocks
  readonly #work: SharedWork
  readonly #block: number
  readonly #waiting = new Set<Waiter>()
  /** The unused ids run from `#next` to `#last`. */
  #next = 1
  #last = 0
  #taking = false

  /**
   * @param path of a counter that holds the highest reserved id. The first id is 1, unless the znode has another
   * number. If the znode is deleted, ids restart at 1.
   */
  constructor(zk: AnyClient, path: string, options: IdAllocatorOptions = {}) {
    checkNames(`IdAllocator ${path}`, options, ['block', 'acl'])
    this.#blocks = new IdBlocks(zk, path, aclOption(`IdAllocator ${path}`, options))
    const block: unknown = options.block ?? 100
    if (!isWhole(block, 1, BLOCK_MAX))
      throw badArguments(`IdAllocator ${path}: block must be a whole number from 1 to ${BLOCK_MAX}`)
    this.path = path
    this.#internals = internalsOf(zk)
    this.#work = new SharedWork(this.#internals.clock)
    this.#block = block
  }

  /**
   * A new id. The ids of one allocator increase; those of several processes interleave by blocks. Gaps come from
   * processes that exit with unused ids, and from reservations whose answer never arrived.
   * With a store, each new block waits until the store has it, also with `durable: false`.
   * After a restore from a damaged backup, it rejects with INVALID_DATA until the counter is set. For seven days that
   * holds for a missing counter too. After that, and after a recovery without a store, it logs a warning.
   * Rejects as `Counter.add` does.
   *
   * @example const id = await ids.next({ timeout: 5_000 })
   */
  next(options: WaitOptions = {}): Promise<number> {
    const hasId = this.#waiting.size === 0 && this.#next <= this.#last
    // An id of the current block needs no timer.
    const limited = hasId ? withLimits : withClientTimeout
    return limited(this.#internals, `waiting for an id of ${this.path}`, options, async signal => {
      if (hasId) return this.#next++
      return new Promise<number>((resolve, reject) => {
        const waiter = { signal, resolve, reject }
        this.#work.join(signal)
        this.#waiting.add(waiter)
        onAbort(signal, () => {
          this.#waiting.delete(waiter)
          reject(signal.reason)
        })
        if (!this.#taking) this.#take()
      })
    })
  }

  async #take(): Promise<void> {
    this.#taking = true
    // Requests of the same event-loop turn share the first block.
    await undefined
    while (this.#waiting.size > 0) {
      const size = Math.max(this.#block, this.#waiting.size)
      try {
        const calls = [...this.#waiting].map(({ signal }) => signal)
        const last = await this.#work.run(calls, signal => unlessCancelled(signal, this.#blocks.take(size, signal)))
        if (last === undefined) continue
        this.#last = last
        this.#next = this.#last - size + 1
      } catch (error) {
        for (const { reject } of this.#waiting) reject(error)
        this.#waiting.clear()
      }
      for (const waiter of this.#waiting) {
        if (this.#next > this.#last) break
        this.#waiting.delete(waiter)
        waiter.resolve(this.#next++)
      }
    }
    this.#taking = false
  }
}
