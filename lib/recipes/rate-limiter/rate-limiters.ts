/**
 * The limiters of a store for a framework, which learns its rates from the requests.
 * - A key has one record, whatever its rate, because a function may compute another rate for each request.
 */
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { hasCode, reasonIn } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { currentContext } from '../../platform/async-context.ts'
import { checkOptions } from '../../platform/option-checks.ts'
import { awaitAtMost } from '../../platform/waits.ts'
import { aclOption, checkedPath } from '../lease/recipe-options.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { type Keys, type KeysOptions, LimitedKeys, TIMEOUT_MS } from './limited-keys.ts'
import { MemoryKeys } from './memory/memory-keys.ts'
import { SharedCounts } from './memory/shared-counts.ts'
import { moveKeys } from './moved-keys.ts'
import { type RateLimitStoreOptions, storeChecks } from './rate-limiter.ts'
import { LIMIT_MAX, type Rate } from './token-record.ts'
import { TokenStore } from './token-store.ts'
import type { WhenUnavailable } from './when-unavailable.ts'

const WINDOW_MS_MAX = 100 * 366 * 86_400_000

export class RateLimiters {
  readonly internals: ClientInternals
  readonly #store: string
  readonly #zk: AnyClient
  readonly #path: string
  #options: KeysOptions
  /** With `durable: false`, they have the keys of all limiters. */
  readonly #counts: SharedCounts | undefined
  readonly #kept = new Map<string, Keys>()
  /** For what outlives the request that begins it, and would retain its context. */
  readonly #inOwnContext = currentContext()
  readonly #moves = new Map<string | undefined, Promise<void>>()

  /** Throws BAD_ARGUMENTS. @param store names the caller in messages */
  constructor(store: string, zk: AnyClient, path: string, options: RateLimitStoreOptions) {
    this.internals = internalsOf(zk)
    this.#store = store
    this.#zk = zk
    this.#path = checkedPath(store, path)
    checkOptions(store, options, storeChecks, 'BAD_ARGUMENTS')
    this.#options = { ...options, acl: aclOption(store, options) }
    if (options.durable === false) this.#counts = SharedCounts.of(zk, path, this.#options)
    this.#counts?.keepFor(this)
  }

  /** Sets `whenUnavailable`, unless the application has. Call it before `of`. */
  byDefault(whenUnavailable: WhenUnavailable): void {
    this.#options = { ...this.#options, whenUnavailable: this.#options.whenUnavailable ?? whenUnavailable }
  }

  /** Frameworks take any number, such as `Infinity` for no limit, and the text of one. Throws BAD_ARGUMENTS for NaN. */
  rateOf(limit: number, windowMs: number): Rate {
    return {
      limit: Math.max(0, Math.min(LIMIT_MAX, Math.floor(this.#numberOf('limit', limit)))),
      windowMs: this.durationOf('window', windowMs),
    }
  }

  durationOf(what: string, ms: number): number {
    return Math.max(1, Math.min(WINDOW_MS_MAX, Math.ceil(this.#numberOf(what, ms))))
  }

  /** @param name of its znode below the path. Without one, the limiter is at the path. */
  of(rate: Rate, name?: string): Keys {
    const path = this.#pathOf(name)
    const keys =
      this.#kept.get(path) ??
      (this.#counts === undefined
        ? this.#inOwnContext(
            () => new LimitedKeys(this.#zk, path, rate, { ...this.#options, ownsParent: name !== undefined }),
          )
        : new MemoryKeys(this.#counts, this.#options, name))
    this.#kept.set(path, keys)
    return keys
  }

  /**
   * Like `of`, once the stored keys of the limiters `PREFIX100-per-60000ms` are in it. Calls wait for that for at most
   * one timeout after the first.
   */
  async withMovedKeys(rate: Rate, name: string | undefined, prefix: string): Promise<Keys> {
    if (this.#counts === undefined && !this.#moves.has(name))
      this.#moves.set(
        name,
        this.#inOwnContext(() => this.#move(rate, name, prefix)),
      )
    await this.#moves.get(name)
    return this.of(rate, name)
  }

  #move(rate: Rate, name: string | undefined, prefix: string): Promise<void> {
    const { acl, timeout = TIMEOUT_MS } = this.#options
    const target = new TokenStore(this.#zk, this.#pathOf(name), rate, { acl, timeout })
    const moved = moveKeys(target, this.#path, prefix).catch(error => {
      // The limiter's own request reports these.
      if (hasCode(error, 'NO_AUTH') || hasCode(error, 'CLOSED') || hasCode(error, 'SESSION_EXPIRED')) return
      const message = `${this.#store}: earlier hits below ${this.#path} may not count until the next start`
      this.internals.warn(`${message}: ${reasonIn(error)}`, { path: this.#path, error })
    })
    return awaitAtMost(this.internals.clock, { ms: timeout, isAwaited: true }, moved)
  }

  #pathOf(name: string | undefined): string {
    return name === undefined ? this.#path : joinPath(this.#path, name)
  }

  #numberOf(what: string, value: unknown): number {
    if (!Number.isNaN(Number(value))) return Number(value)
    throw badArguments(`${this.#store}: the ${what} must be a number, not ${value}`, this.#path)
  }
}
