/**
 * The keys below one path, for `RateLimiter` and the stores for frameworks. Each call brings its rate.
 * It ends the calls that wait too long, and decides them by the option `whenUnavailable`.
 */

import type { ClientInternals } from '../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { currentContext } from '../../platform/async-context.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { InUse } from '../in-use.ts'
import { inDoubt, untilDone, type WaitOptions, withClientTimeout, withLimits } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { sweepAbandoned } from './abandoned-limiters.ts'
import { KeySweeper } from './key-sweeper.ts'
import { KeyTokens, type Question, type RateLimitDecision } from './key-tokens.ts'
import type { Rate } from './token-record.ts'
import { TokenStore } from './token-store.ts'
import { fallbackOf, type WhenUnavailable } from './when-unavailable.ts'

export interface KeysOptions {
  readonly whenUnavailable?: WhenUnavailable | undefined
  readonly timeout?: number | undefined
  readonly acl?: Acl | undefined
  /** The parent of the path has only limiters. */
  readonly ownsParent?: boolean | undefined
}

/** What the durable keys and those in memory have in common. */
export type Keys = Pick<LimitedKeys, 'internals' | 'decide' | 'reset'>

export const TIMEOUT_MS = 2000
/** Behind other processes or other keys, a call waits for up to this many timeouts, while the ensemble answers. */
const TIMEOUTS_MAX = 5
/** With more keys ahead, a call waits only for one timeout. So a lasting flood does not lengthen every wait. */
const BACKLOG_MAX = 20_000

const withKeys = new InUse<LimitedKeys>()

function nameOf(path: string, rate: Rate, { whenUnavailable, timeout, acl, ownsParent }: KeysOptions): string {
  return `${path}\0${JSON.stringify([rate, whenUnavailable, timeout, acl, ownsParent])}`
}

export class LimitedKeys {
  readonly internals: ClientInternals
  readonly #fallback: ReturnType<typeof fallbackOf>
  readonly #timeout: number
  readonly #store: TokenStore
  readonly #sweeper: KeySweeper
  readonly #keys = new Map<string, KeyTokens>()
  /** The timer of a key would retain the context of its first request. */
  readonly #inOwnContext = currentContext()
  readonly #name: string
  #withdraw: (() => void) | undefined

  /** Limiters with equal arguments share their keys, so they share portions and writes too. */
  static of(zk: AnyClient, path: string, rate: Rate, options: KeysOptions): LimitedKeys {
    return withKeys.get(zk, nameOf(path, rate, options)) ?? new LimitedKeys(zk, path, rate, options)
  }

  /** @param rate of the first call */
  constructor(zk: AnyClient, path: string, rate: Rate, options: KeysOptions) {
    const { whenUnavailable, timeout = TIMEOUT_MS, acl } = options
    this.#name = nameOf(path, rate, options)
    this.#timeout = timeout
    this.#store = new TokenStore(zk, path, rate, { acl, timeout })
    this.#sweeper = new KeySweeper(this.#store, () => void sweepAbandoned(this.#store, options.ownsParent === true))
    this.internals = this.#store.internals
    this.#fallback = fallbackOf(this.internals, path, whenUnavailable)
  }

  /** A refund always rejects if the ensemble is unavailable. */
  async decide(
    purpose: Question['purpose'],
    key: string,
    rate: Rate,
    cost = 1,
    limits: WaitOptions = {},
  ): Promise<RateLimitDecision> {
    const question = { purpose, cost, rate, timeout: limits.timeout ?? this.#timeout }
    this.#store.rate = rate
    try {
      const known = limits.signal?.aborted ? undefined : this.#keys.get(key)?.decide(question)
      return known ?? (await this.#ask(key, question, limits))
    } catch (error) {
      if (purpose === 'refund') throw error
      return this.#fallback(error, `. Keys that wait: ${this.#store.busyKeys}`)
    }
  }

  async reset(key: string, options: WaitOptions = {}): Promise<void> {
    const store = this.#store
    await withClientTimeout(this.internals, `resetting a key of ${store.path}`, options, signal =>
      untilDone(this.internals, signal, () => store.delete(store.pathOf(key), signal)),
    )
    this.#keys.get(key)?.clear()
  }

  #newTokens(key: string): KeyTokens {
    if (this.#keys.size === 0) this.#withdraw = withKeys.offer(this.#store.zk, this.#name, this)
    const forget = (): void => {
      this.#keys.delete(key)
      if (this.#keys.size === 0) this.#withdraw?.()
    }
    return this.#inOwnContext(() => new KeyTokens(this.#store, this.#sweeper, key, forget))
  }

  #ask(key: string, question: Question, { signal, timeout: ownTimeout }: WaitOptions): Promise<RateLimitDecision> {
    const store = this.#store
    const { times, path } = store
    const { clock } = this.internals
    const { purpose, timeout } = question
    const what = `asking the ensemble for the tokens of ${path}`
    let tokens: KeyTokens | undefined
    const timers: ClientClock = {
      now: () => times.now(),
      waiting: () => clock.waiting?.() ?? (() => undefined),
      schedule(ms, callback) {
        const began = times.now()
        const latest = began + ms * (ownTimeout === undefined && store.busyKeys < BACKLOG_MAX ? TIMEOUTS_MAX : 1)
        return times.at(
          () => Math.min(latest, Math.max(began, tokens?.answeredAt ?? 0, store.backlogMovedAt) + ms),
          callback,
        )
      },
    }
    return withLimits({ clock: timers }, what, { signal, timeout }, ended => {
      const { silentMs } = times
      if (silentMs > Math.max(timeout, this.#timeout) - 0.5)
        throw new ZooKeeperError('OPERATION_TIMEOUT', `${what}: no answer for ${Math.round(silentMs)} ms`)
      tokens = this.#keys.getOrInsertComputed(key, () => this.#newTokens(key))
      return tokens.ask(question, ended).catch(error => {
        throw purpose === 'refund' && ended.aborted ? inDoubt(error) : error
      })
    })
  }
}
