/** A number that the fleet counts together. The layout is that of kazoo's Counter: a whole number in digits. */
import { map, type Observable } from 'rxjs'
import { type ClientPorts, portsOf } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { isTtl } from '../../model/tree/owner.js'
import { untilDone } from '../lease/attempts.js'
import { writeWithin } from '../lease/once.js'
import { checkedPath, checkOptions } from '../lease/recipe-options.js'
import { type WaitOptions, within } from '../lease/scope.js'
import type { AnyClient } from '../lease/znodes.js'
import { add } from './additions.js'
import { type CountedZnode, count } from './counter-writer.js'

export interface CounterOptions {
  /** In ms: the counter disappears when nobody has added anything for this time. @default it stays */
  readonly ttl?: number | undefined
}

/**
 * @example
 * const orders = new Counter(zk, '/counters/orders')
 * const number = await orders.add()
 */
export class Counter {
  readonly path: string
  readonly #ports: ClientPorts
  readonly #znode: CountedZnode

  /** @param path of the counter. It is created when it is needed, with the value 0. */
  constructor(zk: AnyClient, path: string, options: CounterOptions = {}) {
    this.path = checkedPath('Counter', path)
    checkOptions(`Counter ${path}`, options, ['ttl'])
    const { ttl } = options
    if (ttl !== undefined && !isTtl(ttl))
      throw new ZooKeeperError('BAD_ARGUMENTS', `Counter ${path}: ttl must be a whole number of milliseconds`, { path })
    this.#ports = portsOf(zk)
    this.#znode = { zk, path, ttl }
  }

  /**
   * Adds a whole number, which may be negative. Resolves with the value just after this addition, as if all additions
   * came one after the other. What a process adds at once is one write.
   *
   * An addition counts once, also if answers are lost. Rejects with BAD_ARGUMENTS if the value would leave the safe
   * integers, with CODEC_ERROR if the znode has no number, with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by
   * its signal, and with SESSION_EXPIRED or CLOSED when the client has ended. `error.outcome` tells whether the addition
   * may count.
   *
   * @example const total = await counter.add(5)
   */
  async add(amount = 1, options: WaitOptions = {}): Promise<number> {
    if (!Number.isSafeInteger(amount))
      throw new ZooKeeperError('BAD_ARGUMENTS', `Counter ${this.path}: adds safe integers only, not ${amount}`)
    return writeWithin(this.#ports, `adding to ${this.path}`, options, signal => add(this.#znode, amount, signal))
  }

  /** The value, with everything that was added before this call. @example const total = await counter.get() */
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
