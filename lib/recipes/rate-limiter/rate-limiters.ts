/**
 * The limiters of a store for a framework, which learns its rates from the requests.
 * - A key has one record, whatever its rate, because a function may compute another rate for each request.
 * - vivarium 0.3 had a limiter for each rate. One that exists stays in use, so that both releases share its keys.
 */
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { hasCode } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { currentContext } from '../../platform/async-context.js'
import { checkOptions } from '../../platform/option-checks.js'
import { waitFor } from '../../platform/waits.js'
import { aclOption, checkedPath } from '../lease/recipe-options.js'
import type { AnyClient } from '../lease/znodes.js'
import { type Keys, type KeysOptions, LimitedKeys, TIMEOUT_MS } from './limited-keys.js'
import { MemoryKeys } from './memory/memory-keys.js'
import { SharedCounts } from './memory/shared-counts.js'
import { type RateLimitStoreOptions, storeChecks } from './rate-limiter.js'
import { LIMIT_MAX, type Rate } from './token-record.js'
import type { WhenUnavailable } from './when-unavailable.js'

/** Bounds the memory if 0.3 has left many limiters. One that is dropped is made again on demand. */
const KEPT_MAX = 1000
/** How long a short list of the limiters serves, and how long a request waits for a newer one. */
const LIST_MS = 1000
const LISTING_MS = 100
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
  #names: ReadonlySet<string> | undefined
  #listed: Promise<void> | undefined
  /** When the next listing is due. */
  #listAt = Number.NEGATIVE_INFINITY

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
    const path = name === undefined ? this.#path : joinPath(this.#path, name)
    const keys =
      this.#kept.get(path) ??
      (this.#counts === undefined
        ? this.#inOwnContext(
            () => new LimitedKeys(this.#zk, path, rate, { ...this.#options, ownsParent: name !== undefined }),
          )
        : new MemoryKeys(this.#counts, this.#options, name))
    this.#kept.delete(path)
    this.#kept.set(path, keys)
    if (this.#kept.size > KEPT_MAX) this.#kept.delete(this.#kept.keys().next().value!)
    return keys
  }

  /** The limiter that 0.3 has made under this name, if there is one. Never rejects. */
  async former(rate: Rate, name: string): Promise<Keys | undefined> {
    if (this.#counts !== undefined) return undefined
    const { clock } = this.internals
    if (clock.now() >= this.#listAt) {
      const { timeout = TIMEOUT_MS } = this.#options
      const limits = { ms: this.#names === undefined ? timeout : Math.min(timeout, LISTING_MS), isAwaited: true }
      this.#listed = this.#inOwnContext(() =>
        waitFor<void>(
          clock,
          limits,
          () => undefined,
          resolve => void this.#list().then(resolve),
        ),
      )
    }
    await this.#listed
    return this.#names?.has(name) ? this.of(rate, name) : undefined
  }

  async #list(): Promise<void> {
    this.#listAt = Number.POSITIVE_INFINITY
    try {
      this.#names = new Set(await this.#zk.getChildren(this.#path))
    } catch (error) {
      // The limiter's own request reports any other failure.
      if (hasCode(error, 'NO_NODE') || this.#names === undefined) this.#names = new Set()
    }
    this.#listAt = this.internals.clock.now() + LIST_MS + this.#names.size
  }

  #numberOf(what: string, value: unknown): number {
    if (!Number.isNaN(Number(value))) return Number(value)
    throw badArguments(`${this.#store}: the ${what} must be a number, not ${value}`, this.#path)
  }
}
