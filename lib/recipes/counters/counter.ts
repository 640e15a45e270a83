/** A distributed counter. The layout is that of kazoo's Counter: a whole number in decimal digits. */
import { map, type Observable } from 'rxjs'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { isTtl } from '../../model/tree/owner.js'
import { writeWithin } from '../lease/once.js'
import { checkedPath, checkNames } from '../lease/recipe-options.js'
import { untilDone, type WaitOptions, within } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import { add } from './additions.js'
import { type CountedZnode, count } from './counter-writer.js'

export interface CounterOptions {
  /** In ms. The counter is deleted after this time without an addition. @default never */
  readonly ttl?: number | undefined
}

/**
 * @example
 * const orders = new Counter(zk, '/counters/orders')
 * const number = await orders.add()
 */
export class Counter {
  readonly path: string
  readonly #ports: ClientInternals
  readonly #znode: CountedZnode

  /** @param path of the counter. It is created on demand, with the value 0. */
  constructor(zk: AnyClient, path: string, options: CounterOptions = {}) {
    this.path = checkedPath('Counter', path)
    checkNames(`Counter ${path}`, options, ['ttl'])
    const { ttl } = options
    if (ttl !== undefined && !isTtl(ttl))
      throw new ZooKeeperError('BAD_ARGUMENTS', `Counter ${path}: ttl must be a whole number of milliseconds`, { path })
    this.#ports = internalsOf(zk)
    this.#znode = { zk, path, ttl }
  }

  /**
   * Adds a whole number, which may be negative. Resolves with the value just after this addition, as if all additions
   * were sequential. Concurrent additions of one process share one write.
   *
   * An addition is applied once, even if answers are lost. Rejects with BAD_ARGUMENTS if the value would exceed the
   * safe integer range, with CODEC_ERROR if the znode holds no number, with OPERATION_TIMEOUT after `timeout` ms, with
   * ABORTED by its signal, and with SESSION_EXPIRED or CLOSED when the client has ended. `error.outcome` says whether
   * the addition may have been applied.
   *
   * @example const total = await counter.add(5)
   */
  async add(amount = 1, options: WaitOptions = {}): Promise<number> {
    if (!Number.isSafeInteger(amount))
      throw new ZooKeeperError('BAD_ARGUMENTS', `Counter ${this.path}: amount must be a safe integer, not ${amount}`)
    return writeWithin(this.#ports, `adding to ${this.path}`, options, signal => add(this.#znode, amount, signal))
  }

  /** The value, including every addition before this call. @example const total = await counter.get() */
  get(options: WaitOptions = {}): Promise<number> {
    const zk = this.#znode.zk.withCodec(count)
    return within(this.#ports, `reading ${this.path}`, options, signal =>
      untilDone(this.#ports, signal, async () => {
        await zk.sync(this.path, { signal })
        try {
          return (await zk.get(this.path, { signal })).value ?? 0
        } catch (error) {
          if (hasCode(error, 'NO_NODE')) return 0
          throw error
        }
      }),
    )
  }

  /** The value now and after changes. @example counter.value$.subscribe(console.log) */
  get value$(): Observable<number> {
    return this.#znode.zk.at(this.path, count).data$.pipe(map(({ value }) => value ?? 0))
  }
}
