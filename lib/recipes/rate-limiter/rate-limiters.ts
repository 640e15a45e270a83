/** The limiters of a store for a framework, which learns its rates from the requests. */
import { internalsOf } from '../../client/session/client-internals.js'
import { joinPath } from '../../model/tree/path.js'
import { checkOptions } from '../../platform/option-checks.js'
import { aclOption, checkedPath } from '../lease/recipe-options.js'
import type { AnyClient } from '../lease/znodes.js'
import { LIMIT_MAX, RateLimiter, type RateLimitStoreOptions, storeChecks } from './rate-limiter.js'

/** Bounds the memory if a function computes the limits. A limiter that is dropped is made again on demand. */
const KEPT_MAX = 1000

export class RateLimiters {
  readonly #zk: AnyClient
  readonly #path: string
  readonly #options: RateLimitStoreOptions
  readonly #kept = new Map<string, RateLimiter>()

  /** Throws BAD_ARGUMENTS. @param store names the caller in messages */
  constructor(store: string, zk: AnyClient, path: string, options: RateLimitStoreOptions) {
    internalsOf(zk)
    this.#zk = zk
    this.#path = checkedPath(store, path)
    checkOptions(store, options, storeChecks, 'BAD_ARGUMENTS')
    this.#options = { ...options, acl: aclOption(store, options) }
  }

  /**
   * The limiter of a rate. Frameworks take any number, such as `Infinity` for no limit.
   *
   * @param name of its znode below the path. Without one, the limiter is at the path.
   */
  of(limit: number, windowMs: number, name?: string): RateLimiter {
    const path = name === undefined ? this.#path : joinPath(this.#path, name)
    const rate = { limit: Math.min(LIMIT_MAX, Math.floor(limit)), windowMs: Math.ceil(windowMs) }
    const limiter = this.#kept.get(path) ?? new RateLimiter(this.#zk, path, { ...this.#options, ...rate })
    this.#kept.delete(path)
    this.#kept.set(path, limiter)
    if (this.#kept.size > KEPT_MAX) this.#kept.delete(this.#kept.keys().next().value!)
    return limiter
  }
}
