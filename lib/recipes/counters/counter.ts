/** A distributed counter. The layout is that of kazoo's Counter: a whole number in decimal digits. */

import { EMPTY, endWith, map, Observable, of, switchMap, tap } from 'rxjs'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { DAY_MS } from '../../model/timing.ts'
import { isTtl } from '../../model/tree/znode.ts'
import { onAbort, pause } from '../../platform/waits.ts'
import { READING_MS_MAX } from '../lease/leader-time.ts'
import { type AclOptions, aclOption, checkedPath, checkNames } from '../lease/recipe-options.ts'
import { untilDone, type WaitOptions, withClientTimeout } from '../lease/scope.ts'
import { SharedWork } from '../lease/shared-work.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { type CountedZnode, checkTtlMark, lifeLeftForReadMs } from './counter-expiry.ts'
import { CounterWriter, count, valuesAfter } from './counter-writer.ts'

/** The least pause between two checks of `value$` for an expiry, in case the leader's time does not advance. */
const CHECK_MS = 250

/** Options of a `Counter`. */
export interface CounterOptions extends AclOptions {
  /**
   * In ms. After this time without an addition the counter is 0 again. Its znode is deleted later.
   * A znode keeps the `ttl` of its creation, so use a new path to raise or remove it. The calls of a counter without
   * `ttl` reject with BAD_ARGUMENTS at a path that is in use with one.
   *
   * @default never
   */
  readonly ttl?: number | undefined
}

/**
 * A whole number that all processes add to.
 *
 * @example
 * const orders = new Counter(zk, '/counters/orders')
 * const number = await orders.add()
 */
export class Counter {
  readonly path: string
  readonly #internals: ClientInternals
  readonly #znode: CountedZnode

  /** @param path of the counter. It is created on demand, with the value 0. */
  constructor(zk: AnyClient, path: string, options: CounterOptions = {}) {
    this.path = checkedPath('Counter', path)
    checkNames(`Counter ${path}`, options, ['ttl', 'acl'])
    const { ttl } = options
    if (ttl !== undefined && !isTtl(ttl))
      throw new ZooKeeperError('BAD_ARGUMENTS', `Counter ${path}: ttl must be a whole number of milliseconds from 1`, {
        path,
      })
    this.#internals = internalsOf(zk)
    this.#znode = { zk, path, ttl, acl: aclOption(`Counter ${path}`, options) }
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
    return withClientTimeout(this.#internals, `adding to ${this.path}`, options, signal =>
      add(this.#znode, amount, signal),
    )
  }

  /** The value, including every addition before this call. @example const total = await counter.get() */
  get(options: WaitOptions = {}): Promise<number> {
    const zk = this.#znode.zk.withCodec(count)
    return withClientTimeout(this.#internals, `reading ${this.path}`, options, signal =>
      untilDone(this.#internals, signal, async () => {
        await zk.sync(this.path, { signal })
        try {
          const { value = 0, stat } = await zk.get(this.path, { signal })
          checkTtlMark(this.#znode, value, stat)
          if (this.#znode.ttl === undefined || value === 0 || (await lifeLeftForReadMs(this.#znode, stat, signal)) > 0)
            return value
          // An addition may have come just in time.
          const again = await zk.get(this.path, { signal })
          return again.stat.mzxid === stat.mzxid ? 0 : (again.value ?? 0)
        } catch (error) {
          if (hasCode(error, 'NO_NODE')) return 0
          throw error
        }
      }),
    )
  }

  /** The value now and after changes. @example counter.value$.subscribe(console.log) */
  get value$(): Observable<number> {
    const { data$ } = this.#znode.zk.at(this.path, count)
    if (this.#znode.ttl === undefined)
      return data$.pipe(
        tap(({ value, stat }) => stat && checkTtlMark(this.#znode, value, stat)),
        map(({ value }) => value ?? 0),
      )
    return data$.pipe(
      // The end of the client also ends the wait for an expiry.
      endWith(undefined),
      switchMap(state => {
        if (state === undefined) return EMPTY
        return state.value && !state.stale ? this.#untilExpiry(state.value, state.stat!) : of(state.value ?? 0)
      }),
    )
  }

  /** Emits the value unless it has expired, and 0 when it has. */
  #untilExpiry(value: number, stat: Stat): Observable<number> {
    return new Observable(subscriber => {
      const ended = new AbortController()
      const { signal } = ended
      // The stamp outlasts this state, or a busy counter would never get one. A failure expires nothing.
      const check = () => lifeLeftForReadMs(this.#znode, stat).catch(() => READING_MS_MAX)
      const follow = async (): Promise<void> => {
        let leftMs = await check()
        if (leftMs > 0) subscriber.next(value)
        for (; leftMs > 0; leftMs = await check()) {
          await pause(this.#internals.clock, Math.min(Math.max(Math.ceil(leftMs), CHECK_MS), DAY_MS), signal)
          if (signal.aborted) return
        }
        subscriber.next(0)
      }
      void follow()
      return () => ended.abort()
    })
  }
}

interface Addition {
  readonly amount: number
  readonly signal: AbortSignal
  readonly resolve: (value: number) => void
  readonly reject: (error: unknown) => void
}

/** The counters with a write in flight, by client and path. */
const busy = new WeakMap<AnyClient, Map<string, Additions>>()

/**
 * Resolves with the value just after this addition. When `signal` aborts, rejects with an outcome: `unknown` if the
 * addition is already part of a write.
 */
function add(znode: CountedZnode, amount: number, signal: AbortSignal): Promise<number> {
  const { zk, path, ttl } = znode
  // A batch has the `ttl` of its first addition.
  const key = `${path}\0${ttl}`
  const paths = busy.getOrInsertComputed(zk, () => new Map())
  let additions = paths.get(key)
  if (additions === undefined) {
    additions = new Additions(znode)
    paths.set(key, additions)
    additions.run(() => paths.delete(key))
  }
  return additions.join(amount, signal)
}

/** Batches additions to one znode: those that a process makes while a write is in flight go into the next write. */
class Additions {
  readonly #path: string
  readonly #writer: CounterWriter
  readonly #work: SharedWork
  readonly #waiting = new Set<Addition>()

  constructor(znode: CountedZnode) {
    this.#path = znode.path
    this.#writer = new CounterWriter(znode)
    this.#work = new SharedWork(internalsOf(znode.zk).clock)
  }

  join(amount: number, signal: AbortSignal): Promise<number> {
    return new Promise((resolve, reject) => {
      const addition = { amount, signal, resolve, reject }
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
        const calls = batch.map(({ signal }) => signal)
        const before = await this.#work.run(calls, cancelled => this.#writer.write(amounts, cancelled))
        const { each } = valuesAfter(amounts, before)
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
