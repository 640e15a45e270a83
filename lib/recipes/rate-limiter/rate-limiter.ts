/**
 * A rate limit for all processes together, over a sliding window (K12).
 * A token is counted in the tree before it is granted, and stays counted for a whole window after its last possible
 * use. A fault can therefore waste tokens, but cannot add any. With `durable: false`, `memory/` counts instead.
 */
import { badArguments } from '../../client/values/client-options.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import {
  anyValue,
  type Checks,
  isObject,
  isWhole,
  oneOf,
  optionErrors,
  throwIfAny,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'
import { ConcurrencyLimit } from '../lease/concurrency-limit.ts'
import { type AclOptions, aclOption, checkedPath, checkNames } from '../lease/recipe-options.ts'
import { beforeWaiting, checkWait, sleep, type WaitOptions, withLimits } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import type { RateLimitDecision } from './key-tokens.ts'
import type { Keys } from './limited-keys.ts'
import { MemoryKeys } from './memory/memory-keys.ts'
import { SharedCounts } from './memory/shared-counts.ts'
import { durableKeys } from './throttler-keys.ts'
import { LIMIT_MAX, type Rate } from './token-record.ts'
import { RETRY_MS } from './when-unavailable.ts'

/** The options of a `RateLimiter` other than its rate. The stores for frameworks take them too. */
export interface RateLimitStoreOptions extends AclOptions {
  /**
   * With `false`, one instance counts each key in its memory, and a decision needs no write and no quorum. Counts are
   * exact, and move when an instance joins or stops. A crash forgets the counts of that instance. While an instance is
   * unreachable, the next one counts its keys from zero. The two kinds of limiter do not share their counts.
   *
   * The counts are outside the JavaScript heap. A key takes about 70 bytes and its length, and each further hit in its
   * window about 25. A handover can lose counts if an instance joins during it, or if all instances stop together with
   * over 100,000 keys each.
   *
   * @default true
   */
  readonly durable?: boolean | undefined
  /**
   * The decision if the ensemble gives none within `timeout`, as without a quorum, or has no room for a new key.
   * `'refuse'` keeps the limit. `'allow'` keeps the service open, without a limit. `'throw'` rejects with the error.
   *
   * @default 'refuse'
   */
  readonly whenUnavailable?: 'refuse' | 'allow' | 'throw' | undefined
  /**
   * How long a decision waits for the ensemble, in ms. Once the ensemble has been silent that long, calls do not wait.
   * A stall of this process does not count. Behind other processes or keys, a call may wait five times as long.
   * With `durable: false` it limits the wait for the key's owner, which by default the next instance ends within 1 s.
   *
   * @default 2000
   */
  readonly timeout?: number | undefined
}

/** The options of a `RateLimiter`. Give all processes the same rate. */
export interface RateLimiterOptions extends RateLimitStoreOptions {
  /** The most tokens of one key in any window, from 1 to 10¹². */
  readonly limit: number
  /** The length of the window, from 10 ms to 366 days. */
  readonly windowMs: number
}

/** The options of a call that takes or refunds tokens. */
export interface TakeOptions extends WaitOptions {
  /** How many tokens, from 1 to the limit. All or none are taken. @default 1 */
  readonly cost?: number | undefined
}

export const storeChecks: Checks<RateLimitStoreOptions> = {
  durable: trueOrFalse,
  whenUnavailable: oneOf(['refuse', 'allow', 'throw']),
  timeout: wholeNumber({ min: 1, max: TIMER_MS_MAX }),
  acl: anyValue,
}
const checks: Checks<RateLimiterOptions> = {
  limit: wholeNumber({ min: 1, max: LIMIT_MAX }),
  windowMs: wholeNumber({ min: 10, max: 366 * 86_400_000 }),
  ...storeChecks,
}
/** Checking options takes longer than a decision in memory. */
const NO_OPTIONS: TakeOptions = {}

/**
 * Allows each key at most `limit` tokens in any `windowMs`, in all processes together. A key is any text, such as a
 * user or an address. About 600,000 keys can be in use at a time, or with `durable: false` a million for each
 * instance. Limiters of one client with equal arguments share their state, so a handler may make its own.
 *
 * @example
 * const limiter = new RateLimiter(zk, '/limits/api', { limit: 100, windowMs: 60_000 })
 * const { allowed, retryAfterMs } = await limiter.take(user)
 */
export class RateLimiter {
  /** The path that it was given. */
  readonly path: string
  /** The most tokens of one key in any window. */
  readonly limit: number
  /** The length of the window. */
  readonly windowMs: number
  readonly #rate: Rate
  readonly #keys: Keys
  /** The calls of `acquire` that wait, by key. */
  readonly #acquiring = new Map<string, ConcurrencyLimit>()

  /** @param path of the limiter. It is created on demand. The znode of a key is deleted when it is out of use. */
  constructor(zk: AnyClient, path: string, options: RateLimiterOptions) {
    this.path = checkedPath('RateLimiter', path)
    const errors = optionErrors(isObject(options) ? options : {}, checks, { required: ['limit', 'windowMs'] })
    throwIfAny(`RateLimiter ${path}`, errors, 'BAD_ARGUMENTS')
    const { limit, windowMs } = options
    this.limit = limit
    this.windowMs = windowMs
    this.#rate = { limit, windowMs }
    const checked = { ...options, acl: aclOption(`RateLimiter ${path}`, options) }
    this.#keys =
      options.durable === false
        ? new MemoryKeys(SharedCounts.of(zk, path, checked), checked)
        : durableKeys(zk, path, this.#rate, checked)
  }

  /**
   * Takes a token if one is free. A refusal takes none. After `timeout`, by default that of the limiter, the option
   * `whenUnavailable` decides. Rejects with ABORTED by its signal, with NO_AUTH, and with SESSION_EXPIRED or CLOSED
   * when the client has ended.
   *
   * @example if (!(await limiter.take(request.ip)).allowed) response.writeHead(429).end()
   */
  async take(key = '', options: TakeOptions = NO_OPTIONS): Promise<RateLimitDecision> {
    return this.#keys.decide('take', key, this.#rate, this.#costOf('take', key, options), options)
  }

  /**
   * Waits until a token is free, and takes it. The waiting calls of one process are served in order. Rejects as `take`
   * does, and with OPERATION_TIMEOUT after `timeout` ms.
   *
   * @example await limiter.acquire('geocoder', { signal }); await fetch(url)
   */
  async acquire(key = '', options: TakeOptions = {}): Promise<RateLimitDecision> {
    const cost = this.#costOf('acquire', key, options)
    const { internals } = this.#keys
    const take = (signal: AbortSignal) => this.#keys.decide('take', key, this.#rate, cost, { signal })
    const attempts = async (signal: AbortSignal): Promise<RateLimitDecision> => {
      for (;;) {
        const decision = await take(signal)
        if (decision.allowed) return decision
        await sleep(internals, Math.min(RETRY_MS, decision.retryAfterMs), signal)
        await internals.nextSession({ signal })
      }
    }
    const wait = async (signal: AbortSignal): Promise<RateLimitDecision> => {
      const first = this.#acquiring.has(key) ? undefined : await take(signal)
      if (first?.allowed) return first
      beforeWaiting(signal)
      const queue = this.#acquiring.getOrInsertComputed(key, () => new ConcurrencyLimit(1))
      try {
        return await queue.run(signal, () => attempts(signal))
      } finally {
        if (queue.calls === 0 && this.#acquiring.get(key) === queue) this.#acquiring.delete(key)
      }
    }
    return withLimits(internals, `waiting for a token of ${this.path}`, options, wait, ['cost'])
  }

  /**
   * Reads whether a token is free, and takes none. Otherwise like `take`.
   *
   * @example const { remaining, resetMs } = await limiter.peek(user)
   */
  async peek(key = '', options: WaitOptions = {}): Promise<RateLimitDecision> {
    checkNames('peek', options, ['signal', 'timeout'])
    return this.#keys.decide('peek', key, this.#rate, this.#costOf('peek', key, options), options)
  }

  /**
   * Frees the newest token of a key, for an action that should not count. Call it only after an allowed `take`.
   * It is applied once at most. Rejects as `take` does with `whenUnavailable: 'throw'`, and with CONNECTION_LOSS.
   *
   * @example if (await passwordIsRight(user)) await attempts.refund(user)
   */
  async refund(key = '', options: TakeOptions = {}): Promise<void> {
    await this.#keys.decide('refund', key, this.#rate, this.#costOf('refund', key, options), options)
  }

  /**
   * Frees all tokens of a key. Other processes may still spend their portions. Rejects with OPERATION_TIMEOUT after
   * `timeout` ms, and otherwise as `take` does.
   *
   * @example await attempts.reset(user)
   */
  async reset(key = '', options: WaitOptions = {}): Promise<void> {
    this.#checkKey('reset', key)
    await this.#keys.reset(key, options)
  }

  /** Validates the arguments of a call. */
  #costOf(call: string, key: string, options: TakeOptions): number {
    this.#checkKey(call, key)
    if (options === NO_OPTIONS) return 1
    checkNames(call, options, ['cost', 'signal', 'timeout'])
    checkWait(call, options.signal, options.timeout)
    const cost: unknown = options.cost ?? 1
    if (isWhole(cost, 1, this.limit)) return cost
    throw badArguments(`${call}: cost must be a whole number from 1 to the limit ${this.limit}, not ${cost}`, this.path)
  }

  #checkKey(call: string, key: string): void {
    if (typeof key !== 'string') throw badArguments(`${call}: key must be a string, not ${typeof key}`, this.path)
  }
}
