/**
 * A store for express-rate-limit, over `RateLimiter`.
 * The middleware counts hits and compares them with its limit. A refusal is therefore reported as one hit too many.
 */
import type { ClientRateLimitInfo, Options, Store } from 'express-rate-limit'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import type { ClientClock, Clock } from '../../platform/clock.js'
import type { AnyClient } from '../../recipes/lease/znodes.js'
import type { RateLimitDecision } from '../../recipes/rate-limiter/key-tokens.js'
import type { RateLimiter, RateLimitStoreOptions } from '../../recipes/rate-limiter/rate-limiter.js'
import { RateLimiters } from '../../recipes/rate-limiter/rate-limiters.js'

/** The options of a `VivariumStore`. */
export interface VivariumStoreOptions extends RateLimitStoreOptions {
  /**
   * The limit of a key. Required if the middleware's `limit` is a function, because a store does not see the request.
   * Both must give the same number.
   *
   * @default the middleware's `limit`
   * @example { limit: key => (key.startsWith('paid:') ? 1000 : 100) }
   */
  readonly limit?: ((key: string) => number | Promise<number>) | undefined
}

/** The middleware compares a reset time with the wall clock, which counts whole milliseconds. */
const CLOCKS_MS = 2

/**
 * Makes express-rate-limit count in all processes together. Each middleware needs a store and a path of its own.
 *
 * @example app.use(rateLimit({ limit: 100, windowMs: 60_000, store: new VivariumStore(zk, '/limits/api') }))
 */
export class VivariumStore implements Store {
  /** The path. The middleware tells its stores apart by it. */
  readonly prefix: string
  /** Other processes see the same keys. */
  readonly localKeys = false
  readonly #internals: ClientInternals
  readonly #limiters: RateLimiters
  readonly #limitOf: VivariumStoreOptions['limit']
  #middleware: Options | undefined
  /**
   * The recent hits that took no token, by key. The middleware may decrement for them until their reset time, and that
   * must not free the token of another hit.
   */
  readonly #uncounted = new Map<string, { readonly hits: number; readonly until: number }>()

  /** Throws BAD_ARGUMENTS. @param path of the limiter's znodes */
  constructor(zk: AnyClient, path: string, { limit, ...options }: VivariumStoreOptions = {}) {
    this.#limiters = new RateLimiters('VivariumStore', zk, path, options)
    if (limit !== undefined && typeof limit !== 'function')
      throw badArguments('VivariumStore: limit must be a function of the key. Give a number to rateLimit().', path)
    this.prefix = path
    this.#internals = internalsOf(zk)
    this.#limitOf = limit
  }

  /** The middleware calls it with its options. */
  init(options: Options): void {
    this.#middleware = options
    if (typeof options.limit === 'function' && this.#limitOf === undefined) throw this.#needsLimit()
  }

  /** Takes a token. Rejects as `RateLimiter.take` does. */
  async increment(key: string): Promise<ClientRateLimitInfo> {
    const limiter = await this.#limiterOf(key)
    if (limiter === undefined) return { totalHits: 1, resetTime: this.#after(this.#middleware!.windowMs) }
    const decision = await limiter.take(String(key))
    if (!decision.allowed || decision.degraded) this.#noteUncounted(key, waitOf(decision))
    const totalHits = decision.allowed ? Math.max(1, limiter.limit - decision.remaining) : limiter.limit + 1
    return { totalHits, resetTime: this.#after(waitOf(decision)) }
  }

  /** Refunds a token, for `skipSuccessfulRequests` and `skipFailedRequests`. */
  async decrement(key: string): Promise<void> {
    const uncounted = this.#uncounted.get(key)
    if (uncounted !== undefined && uncounted.hits > 0 && uncounted.until > this.#internals.clock.now())
      this.#uncounted.set(key, { ...uncounted, hits: uncounted.hits - 1 })
    else await (await this.#limiterOf(key))?.refund(String(key))
  }

  /** The hits of a key, for the middleware's `getKey`. Undefined if it has none. */
  async get(key: string): Promise<ClientRateLimitInfo | undefined> {
    const limiter = await this.#limiterOf(key)
    if (limiter === undefined) return undefined
    const { remaining, resetMs, degraded } = await limiter.peek(String(key))
    if (degraded || remaining === limiter.limit) return undefined
    return { totalHits: limiter.limit - remaining, resetTime: this.#after(resetMs) }
  }

  /** Frees all tokens of a key, for the middleware's `resetKey`. */
  async resetKey(key: string): Promise<void> {
    this.#uncounted.delete(key)
    await (await this.#limiterOf(key))?.reset(String(key))
  }

  /** Undefined for a limit of 0, at which the middleware refuses every request. */
  async #limiterOf(key: string): Promise<RateLimiter | undefined> {
    if (this.#middleware === undefined)
      throw badArguments('VivariumStore: pass it to rateLimit() as the option store', this.prefix)
    const { windowMs } = this.#middleware
    const limit = this.#limitOf === undefined ? this.#middleware.limit : await this.#limitOf(key)
    if (typeof limit === 'function') throw this.#needsLimit()
    if (limit < 1) return undefined
    return this.#limiters.of(limit, windowMs, this.#limitOf === undefined ? undefined : `${limit}-per-${windowMs}ms`)
  }

  #noteUncounted(key: string, forMs: number): void {
    const { skipFailedRequests, skipSuccessfulRequests } = this.#middleware!
    if (!skipFailedRequests && !skipSuccessfulRequests) return
    const now = this.#internals.clock.now()
    const { hits = 0, until = now } = this.#uncounted.get(key) ?? {}
    this.#uncounted.delete(key)
    for (const [other, oldest] of this.#uncounted) {
      if (oldest.until > now) break
      this.#uncounted.delete(other)
    }
    this.#uncounted.set(key, { hits: until > now ? hits + 1 : 1, until: Math.max(until, now + forMs + CLOCKS_MS) })
  }

  #after(ms: number): Date | undefined {
    const clock: ClientClock & Partial<Clock> = this.#internals.clock
    return clock.wall && new Date(clock.wall() + ms)
  }

  #needsLimit(): Error {
    return badArguments(
      'VivariumStore: the limit of rateLimit() is a function, and a store does not see the request. ' +
        'Give the store the option limit, a function of the key.',
      this.prefix,
    )
  }
}

function waitOf({ allowed, resetMs, retryAfterMs }: RateLimitDecision): number {
  return allowed ? resetMs : retryAfterMs
}
