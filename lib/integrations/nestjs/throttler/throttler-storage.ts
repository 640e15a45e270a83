/**
 * A storage for @nestjs/throttler, over `RateLimiter`.
 * - Each throttler has one limiter for each of its rates, since a route may override the rate.
 * - A block is the one token of a second limiter, whose window is `blockDuration`.
 */
import type { ThrottlerStorage } from '@nestjs/throttler'
import type { AnyClient } from '../../../recipes/lease/znodes.js'
import type { RateLimitStoreOptions } from '../../../recipes/rate-limiter/rate-limiter.js'
import { RateLimiters } from '../../../recipes/rate-limiter/rate-limiters.js'

/**
 * Makes @nestjs/throttler count in all processes together.
 *
 * @example
 * ThrottlerModule.forRootAsync({
 *   inject: [Client],
 *   useFactory: (zk: Client) => ({
 *     throttlers: [{ limit: 100, ttl: 60_000 }],
 *     storage: new VivariumThrottlerStorage(zk, '/limits'),
 *   }),
 * })
 */
export class VivariumThrottlerStorage implements ThrottlerStorage {
  readonly #limiters: RateLimiters

  /** Throws BAD_ARGUMENTS. @param path the parent of its limiters */
  constructor(zk: AnyClient, path: string, options: RateLimitStoreOptions = {}) {
    this.#limiters = new RateLimiters('VivariumThrottlerStorage', zk, path, options)
  }

  /** The guard calls it for each request, with times in ms. Rejects as `RateLimiter.take` does. */
  async increment(
    key: string,
    ttl: number,
    limit: number,
    blockDuration: number,
    throttlerName: string,
  ): ReturnType<ThrottlerStorage['increment']> {
    const refusal = (ms: number) => ({
      totalHits: limit + 1,
      timeToExpire: seconds(ms),
      isBlocked: true,
      timeToBlockExpire: seconds(ms),
    })
    if (limit < 1) return refusal(ttl)
    const name = `${encodeURIComponent(throttlerName)}-${limit}-per-${ttl}ms`
    const limiter = this.#limiters.of(limit, ttl, name)
    // Without a blockDuration of its own, the guard passes the ttl.
    const hasBlocks = blockDuration > 0 && blockDuration !== ttl
    const blocks = hasBlocks ? this.#limiters.of(1, blockDuration, `${name}-blocked-${blockDuration}ms`) : undefined
    const block = await blocks?.peek(key)
    if (block?.allowed === false) return refusal(block.retryAfterMs)
    const { allowed, remaining, resetMs, retryAfterMs, degraded } = await limiter.take(key)
    if (allowed)
      return {
        totalHits: limiter.limit - remaining,
        timeToExpire: seconds(resetMs),
        isBlocked: false,
        timeToBlockExpire: 0,
      }
    if (blocks === undefined || degraded) return refusal(retryAfterMs)
    await blocks.take(key)
    return refusal(Math.max(blockDuration, retryAfterMs))
  }
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1000)
}
