/**
 * Numbers that no other process of the fleet gets. They are taken from a counter in blocks, before they are used. So a
 * crash loses the rest of a block, and no number is given twice.
 */

import { type ClientPorts, portsOf } from '../../client/session/client-internals.js'
import { ZooKeeperError } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import { checkOptions } from '../lease/recipe-options.js'
import { type WaitOptions, within } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import { Counter } from './counter.js'

export interface IdAllocatorOptions {
  /** How many ids one write takes, from 1 to 1,000,000. @default 100 */
  readonly block?: number | undefined
}

const BLOCK_MAX = 1_000_000

/**
 * @example
 * const ids = new IdAllocator(zk, '/ids/orders')
 * const id = await ids.next()
 */
export class IdAllocator {
  readonly #ports: ClientPorts
  readonly #counter: Counter
  readonly #block: number
  readonly #waiting = new Set<{ readonly resolve: (id: number) => void; readonly reject: (error: unknown) => void }>()
  /** The ids that are left: from `#next` to `#last`. */
  #next = 1
  #last = 0
  #taking = false

  /**
   * @param path of a counter: the highest id that was taken. The first id is 1, unless the znode has another number. If
   * the znode is deleted, ids begin anew.
   */
  constructor(zk: AnyClient, path: string, options: IdAllocatorOptions = {}) {
    this.#counter = new Counter(zk, path)
    checkOptions(`IdAllocator ${path}`, options, ['block'])
    const block: unknown = options.block ?? 100
    if (typeof block !== 'number' || !Number.isInteger(block) || block < 1 || block > BLOCK_MAX)
      throw new ZooKeeperError('BAD_ARGUMENTS', `IdAllocator ${path}: block must be a whole number, 1 to ${BLOCK_MAX}`)
    this.#ports = portsOf(zk)
    this.#block = block
  }

  /**
   * A new id. Ids of one allocator grow; those of several processes interleave by blocks. Gaps come from processes that
   * end with a part of their block, and from blocks whose answer was lost for good.
   * Rejects as `Counter.add` does.
   *
   * @example const id = await ids.next({ timeout: 5_000 })
   */
  next(options: WaitOptions = {}): Promise<number> {
    return within(this.#ports, `waiting for an id of ${this.#counter.path}`, options, async signal => {
      if (this.#waiting.size === 0 && this.#next <= this.#last) return this.#next++
      return new Promise<number>((resolve, reject) => {
        const waiter = { resolve, reject }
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
    // Everything that is asked for in the same turn belongs to the first block.
    await undefined
    while (this.#waiting.size > 0) {
      const size = Math.max(this.#block, this.#waiting.size)
      try {
        this.#last = await this.#counter.add(size)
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
