/**
 * A store for express-rate-limit and express-slow-down. The middleware compares the hits of a key with its limit.
 * - Hits up to the limit are tokens. Refused hits take none, and have a count of their own.
 * - Without a limit that the store knows, it counts all hits. express-slow-down sets the limit 0.
 */
import type { ClientRateLimitInfo, Options, Store } from 'express-rate-limit'
import { badArguments } from '../../client/values/client-options.ts'
import { reasonIn } from '../../model/errors.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import type { ClientClock, Clock } from '../../platform/clock.ts'
import { refuseOldHosts } from '../../platform/old-hosts.ts'
import type { AnyClient } from '../../recipes/lease/znodes.ts'
import type { Keys } from '../../recipes/rate-limiter/limited-keys.ts'
import type { RateLimitStoreOptions } from '../../recipes/rate-limiter/rate-limiter.ts'
import { RateLimiters } from '../../recipes/rate-limiter/rate-limiters.ts'
import { LIMIT_MAX, type Rate } from '../../recipes/rate-limiter/token-record.ts'

/** The options of a `VivariumStore`. */
export interface VivariumStoreOptions extends RateLimitStoreOptions {
  /**
   * The limit of a key, if the middleware's `limit` is a function. A store does not see the request, so without this
   * option refused requests count too. Both should give the same number. Otherwise the middleware's decides.
   *
   * @default the middleware's `limit`
   * @example { limit: key => (key.startsWith('paid:') ? 1000 : 100) }
   */
  readonly limit?: ((key: string) => number | Promise<number>) | undefined
}

interface Limiter {
  readonly keys: Keys
  readonly rate: Rate
}

/** The middleware compares a reset time with the wall clock, which counts whole milliseconds. */
const CLOCKS_MS = 2
/** The earliest reset time of a refusal. Version 7 decrements also after that time, so the response must end before. */
const REFUSED_MS = 1000
const WARNING_INTERVAL_MS = 60_000
/** Bounds the memory in a flood of refused keys. The responses of the oldest have long ended. */
const UNCOUNTED_MAX = 20_000

/**
 * Makes express-rate-limit 7 or 8, or express-slow-down 2 or 3, count in all processes together. Each middleware needs
 * a store and a path of its own. With `passOnStoreError`, `whenUnavailable` is `'throw'` by default.
 *
 * @example
 * const store = new VivariumStore(zk, '/limits/api', { durable: false })
 * app.use(rateLimit({ limit: 100, windowMs: 60_000, store }))
 */
export class VivariumStore implements Store {
  /** The path. The middleware tells its stores apart by it. */
  readonly prefix: string
  /** Other processes see the same keys. */
  readonly localKeys = false
  readonly #limiters: RateLimiters
  readonly #limitOf: VivariumStoreOptions['limit']
  #middleware: Options | undefined
  /**
   * The recent hits that took no token, by key. The middleware may decrement for them until their reset time, and that
   * must not free the token of another hit.
   */
  readonly #uncounted = new Map<string, { readonly hits: number; readonly until: number }>()
  readonly #warnings = new RateLimit<'decrement'>(WARNING_INTERVAL_MS)

  /** Throws BAD_ARGUMENTS, also beside a middleware that is too old. @param path of the limiter's znodes */
  constructor(zk: AnyClient, path: string, { limit, ...options }: VivariumStoreOptions = {}) {
    refuseOldHosts('VivariumStore', { 'express-rate-limit': 6, 'express-slow-down': 2 })
    this.#limiters = new RateLimiters('VivariumStore', zk, path, options)
    if (limit !== undefined && typeof limit !== 'function')
      throw badArguments('VivariumStore: limit must be a function of the key. Give a number to rateLimit().', path)
    this.prefix = path
    this.#limitOf = limit
  }

  /** The middleware calls it with its options. */
  init(options: Options): void {
    // Version 6 has only `max`.
    this.#middleware = { ...options, limit: options.limit ?? options.max }
    // At the limit 0 the store refuses nothing: express-rate-limit refuses all, and express-slow-down only delays.
    if (this.#middleware.limit === 0) this.#limiters.byDefault('allow')
    if (options.passOnStoreError) this.#limiters.byDefault('throw')
  }

  /**
   * Counts a hit. A refused one takes no token, and still adds to `totalHits`, so `used === limit + 1` marks the first
   * refusal. Rejects as `RateLimiter.take` does.
   */
  async increment(key: string): Promise<ClientRateLimitInfo> {
    const { keys, rate } = await this.#limiterOf(key)
    const { allowed, remaining, resetMs, retryAfterMs, degraded } = await keys.decide('take', String(key), rate)
    const ms = allowed ? Math.min(resetMs, rate.windowMs) : Math.max(retryAfterMs, Math.min(REFUSED_MS, rate.windowMs))
    let totalHits = Math.max(1, rate.limit - remaining)
    // A refusal for an outage exceeds every limit, and is no client's first refusal.
    if (degraded) totalHits = allowed ? 1 : Number.MAX_SAFE_INTEGER
    else if (!allowed) totalHits = rate.limit + ((await this.#refusals('take', key, rate)) ?? LIMIT_MAX)
    if (!allowed || degraded) this.#noteUncounted(key, ms)
    return { totalHits, resetTime: this.#after(ms) }
  }

  /**
   * Takes a hit back, for `skipSuccessfulRequests` and `skipFailedRequests`. A failure is logged, because in version 7
   * a rejection would end the process.
   */
  async decrement(key: string): Promise<void> {
    const { internals } = this.#limiters
    const uncounted = this.#uncounted.get(key)
    const tookNone = uncounted !== undefined && uncounted.hits > 0 && uncounted.until > internals.clock.now()
    if (tookNone) this.#uncounted.set(key, { ...uncounted, hits: uncounted.hits - 1 })
    try {
      const { keys, rate } = await this.#limiterOf(key)
      await (tookNone ? this.#refusals('refund', key, rate) : keys.decide('refund', String(key), rate))
    } catch (error) {
      if (this.#warnings.admit(internals.clock.now(), 'decrement') > 0)
        internals.warn(`A skipped request may still count in ${this.prefix}: ${reasonIn(error)}`, {
          path: this.prefix,
          error,
        })
    }
  }

  /** The hits of a key, for the middleware's `getKey`. Undefined if it has none. */
  async get(key: string): Promise<ClientRateLimitInfo | undefined> {
    const { keys, rate } = await this.#limiterOf(key)
    const { remaining, resetMs, degraded } = await keys.decide('peek', String(key), rate)
    if (degraded || remaining === rate.limit) return undefined
    const refusals = remaining > 0 ? 0 : ((await this.#refusals('peek', key, rate)) ?? 0)
    return { totalHits: rate.limit - remaining + refusals, resetTime: this.#after(resetMs) }
  }

  /** Forgets all hits of a key, for the middleware's `resetKey`. */
  async resetKey(key: string): Promise<void> {
    this.#uncounted.delete(key)
    const { keys, rate } = await this.#limiterOf(key)
    await Promise.all([keys, this.#refusalsOf(rate).keys].map(each => each.reset(String(key))))
  }

  async #limiterOf(key: string): Promise<Limiter> {
    if (this.#middleware === undefined)
      throw badArguments(
        'VivariumStore: pass it as the option store to express-rate-limit 6 or later, or express-slow-down 2 or later',
        this.prefix,
      )
    const limiters = this.#limiters
    const { windowMs } = this.#middleware
    const limit = this.#limitOf === undefined ? this.#middleware.limit : await this.#limitOf(key)
    const known = limiters.rateOf(typeof limit === 'function' ? 0 : (limit ?? 0), windowMs)
    const rate: Rate = known.limit > 0 ? known : { ...known, limit: LIMIT_MAX, counts: 'exactly' }
    return { keys: this.#limitOf ? await limiters.withMovedKeys(rate, undefined, '') : limiters.of(rate), rate }
  }

  #refusalsOf({ windowMs }: Rate): Limiter {
    const rate = { limit: LIMIT_MAX, windowMs, counts: 'roughly' } as const
    return { keys: this.#limiters.of(rate, 'refused'), rate }
  }

  /** The refusals of a key in the last window. Undefined if the ensemble does not say. */
  async #refusals(purpose: 'take' | 'peek' | 'refund', key: string, limited: Rate): Promise<number | undefined> {
    const { keys, rate } = this.#refusalsOf(limited)
    const decision = await keys.decide(purpose, String(key), rate).catch(() => undefined)
    return decision === undefined || decision.degraded ? undefined : rate.limit - decision.remaining
  }

  #noteUncounted(key: string, forMs: number): void {
    const { skipFailedRequests, skipSuccessfulRequests } = this.#middleware!
    if (!skipFailedRequests && !skipSuccessfulRequests) return
    const now = this.#limiters.internals.clock.now()
    const { hits = 0, until = now } = this.#uncounted.get(key) ?? {}
    this.#uncounted.delete(key)
    for (const [other, oldest] of this.#uncounted) {
      if (oldest.until > now && this.#uncounted.size < UNCOUNTED_MAX) break
      this.#uncounted.delete(other)
    }
    this.#uncounted.set(key, { hits: until > now ? hits + 1 : 1, until: Math.max(until, now + forMs + CLOCKS_MS) })
  }

  #after(ms: number): Date | undefined {
    const clock: ClientClock & Partial<Clock> & { machineWall?(): number } = this.#limiters.internals.clock
    // The middleware subtracts `Date.now()`, also on a member whose clock is outvoted.
    const wall = clock.machineWall?.() ?? clock.wall?.()
    return wall === undefined ? undefined : new Date(wall + ms)
  }
}
