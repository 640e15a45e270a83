/** Batches additions to one znode: those that a process makes while a write is in flight go into the next write. */

import { ZooKeeperError } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import type { AnyClient } from '../lease/znodes.js'
import { type CountedZnode, CounterWriter, valuesAfter } from './counter-writer.js'

interface Addition {
  readonly amount: number
  readonly resolve: (value: number) => void
  readonly reject: (error: unknown) => void
}

/** The counters with a write in flight, by client and path. */
const busy = new WeakMap<AnyClient, Map<string, Additions>>()

/**
 * Resolves with the value just after this addition. When `signal` aborts, rejects with an outcome: `unknown` if the
 * addition is already part of a write.
 */
export function add(znode: CountedZnode, amount: number, signal: AbortSignal): Promise<number> {
  const { zk, path } = znode
  const paths = busy.get(zk) ?? new Map<string, Additions>()
  busy.set(zk, paths)
  let additions = paths.get(path)
  if (additions === undefined) {
    additions = new Additions(znode)
    paths.set(path, additions)
    additions.run(() => paths.delete(path))
  }
  return additions.join(amount, signal)
}

class Additions {
  readonly #path: string
  readonly #writer: CounterWriter
  readonly #waiting = new Set<Addition>()

  constructor(znode: CountedZnode) {
    this.#path = znode.path
    this.#writer = new CounterWriter(znode)
  }

  join(amount: number, signal: AbortSignal): Promise<number> {
    return new Promise((resolve, reject) => {
      const addition = { amount, resolve, reject }
      this.#waiting.add(addition)
      onAbort(signal, () => {
        const outcome = this.#waiting.delete(addition) ? 'not-applied' : 'unknown'
        reject(new ZooKeeperError('ABORTED', `${this.#path}: the addition was aborted`, { outcome }))
      })
    })
  }

  /** Writes batches until no addition waits, then calls `over`. Later additions go to a new instance. */
  async run(over: () => void): Promise<void> {
    // Additions of the same event-loop turn join the first batch.
    await undefined
    while (this.#waiting.size > 0) {
      const batch = [...this.#waiting]
      this.#waiting.clear()
      const amounts = batch.map(({ amount }) => amount)
      try {
        const { each } = valuesAfter(amounts, await this.#writer.write(amounts))
        for (const [index, addition] of batch.entries()) this.#settle(addition, each[index])
      } catch (error) {
        for (const { reject } of batch) reject(error)
      }
    }
    over()
    this.#writer.end()
  }

  #settle({ amount, resolve, reject }: Addition, value: number | undefined): void {
    const refusal = `Counter ${this.#path}: adding ${amount} would exceed the safe integer range`
    if (value === undefined) reject(new ZooKeeperError('BAD_ARGUMENTS', refusal, { path: this.#path }))
    else resolve(value)
  }
}
