/**
 * A storage for @nestjs/throttler. Each throttler has one limiter, and each call brings the rate of its route.
 * Version 5 passes no limit, so its hits are only counted.
 */
import type { ThrottlerStorage } from '@nestjs/throttler'
import { refuseOldHosts } from '../../../platform/old-hosts.ts'
import type { AnyClient } from '../../../recipes/lease/znodes.ts'
import type { RateLimitStoreOptions } from '../../../recipes/rate-limiter/rate-limiter.ts'
import { RateLimiters } from '../../../recipes/rate-limiter/rate-limiters.ts'
import { LIMIT_MAX } from '../../../recipes/rate-limiter/token-record.ts'

/**
 * Makes @nestjs/throttler 5 or 6 count in all processes together.
 * - `limit`, `ttl` and `blockDuration` may differ by route or request. A key keeps its hits when they change.
 * - After a block, by default of `ttl`, a key counts from zero. With `blockDuration: 0` the window only slides.
 * - With version 5, refused requests count too.
 * - To `peek` at a key of a durable storage or to `reset` it, open a `RateLimiter` with the throttler's rate. Its path
 *   has the throttler's name and that rate, as in `/limits/default-100-per-60000ms`.
 *
 * @example
 * ThrottlerModule.forRootAsync({
 *   inject: [Client],
 *   useFactory: (zk: Client) => ({
 *     throttlers: [{ limit: 100, ttl: 60_000 }],
 *     storage: new VivariumThrottlerStorage(zk, '/limits', { durable: false }),
 *   }),
 * })
 */
export class VivariumThrottlerStorage implements ThrottlerStorage {
  readonly #limiters: RateLimiters

  /** Throws BAD_ARGUMENTS, also beside an older throttler. @param path the parent of its limiters */
  constructor(zk: AnyClient, path: string, options: RateLimitStoreOptions = {}) {
    // Version 4 passes seconds, which would be taken for milliseconds.
    refuseOldHosts('VivariumThrottlerStorage', { '@nestjs/throttler': 5 })
    this.#limiters = new RateLimiters('VivariumThrottlerStorage', zk, path, options)
  }

  /** The guard calls it for each request, with times in ms. Rejects as `RateLimiter.take` does. */
  async increment(
    key: string,
    ttl: number,
    limit?: number,
    blockDuration = 0,
    throttlerName = 'default',
  ): ReturnType<ThrottlerStorage['increment']> {
    if (limit === undefined) return this.#count(key, ttl)
    const limiters = this.#limiters
    const blockMs = blockDuration > 0 ? limiters.durationOf('blockDuration', blockDuration) : undefined
    const rate = { ...limiters.rateOf(limit, ttl), varies: true, blockMs }
    if (rate.limit === 0) return refused(1, blockMs ?? rate.windowMs)
    const name = encodeURIComponent(throttlerName)
    const keys = await limiters.withMovedKeys(rate, `${name}-hits`, `${name}-`)
    const { allowed, remaining, resetMs, retryAfterMs } = await keys.decide('take', String(key), rate)
    return allowed
      ? passed(rate.limit - remaining, Math.min(resetMs, rate.windowMs))
      : refused(rate.limit + 1, retryAfterMs)
  }

  async #count(key: string, ttl: number): ReturnType<ThrottlerStorage['increment']> {
    const rate = { ...this.#limiters.rateOf(LIMIT_MAX, ttl), varies: true, counts: 'exactly' } as const
    const { allowed, remaining, resetMs, degraded } = await this.#limiters
      .of(rate, 'hits')
      .decide('take', String(key), rate)
    if (!allowed) return refused(Number.MAX_SAFE_INTEGER, resetMs)
    return passed(degraded ? 1 : rate.limit - remaining, Math.min(resetMs, rate.windowMs))
  }
}

function passed(totalHits: number, ms: number) {
  return { totalHits, timeToExpire: Math.ceil(ms / 1000), isBlocked: false, timeToBlockExpire: 0 }
}

function refused(totalHits: number, ms: number) {
  return { ...passed(totalHits, ms), isBlocked: true, timeToBlockExpire: Math.ceil(ms / 1000) }
}
