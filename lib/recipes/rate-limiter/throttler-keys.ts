/**
 * The keys of a `RateLimiter` at a path such as `/limits/default-100-per-60000ms`, which programs open to read or reset
 * the hits of @nestjs/throttler. Those are in `/limits/default-hits`, once the storage has moved any keys at that path.
 */
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { joinPath } from '../../model/tree/path.ts'
import { untilDone, type WaitOptions, withLimits } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import type { Question, RateLimitDecision } from './key-tokens.ts'
import { type Keys, type KeysOptions, LimitedKeys, TIMEOUT_MS } from './limited-keys.ts'
import { type Rate, TOKENS } from './token-record.ts'
import { fallbackOf } from './when-unavailable.ts'

/** The keys of a durable `RateLimiter`. */
export function durableKeys(zk: AnyClient, path: string, rate: Rate, options: KeysOptions): Keys {
  const suffix = `-${rate.limit}-per-${rate.windowMs}ms`
  if (!path.endsWith(suffix)) return LimitedKeys.of(zk, path, rate, options)
  return new ThrottlerKeys(zk, path, `${path.slice(0, -suffix.length)}-hits`, rate, options)
}

class ThrottlerKeys implements Keys {
  readonly internals: ClientInternals
  readonly #zk: AnyClient
  readonly #paths: readonly string[]
  readonly #own: Keys
  readonly #hits: Keys
  readonly #timeout: number
  readonly #fallback: ReturnType<typeof fallbackOf>

  constructor(zk: AnyClient, path: string, hitsPath: string, rate: Rate, options: KeysOptions) {
    this.#zk = zk
    this.#paths = [path, joinPath(hitsPath, TOKENS)]
    this.#own = LimitedKeys.of(zk, path, rate, options)
    this.#hits = LimitedKeys.of(zk, hitsPath, { ...rate, varies: true }, options)
    this.internals = this.#own.internals
    this.#timeout = options.timeout ?? TIMEOUT_MS
    this.#fallback = fallbackOf(this.internals, path, options.whenUnavailable)
  }

  async decide(
    purpose: Question['purpose'],
    key: string,
    rate: Rate,
    cost?: number,
    limits: WaitOptions = {},
  ): Promise<RateLimitDecision> {
    let keys: Keys
    try {
      keys = await this.#choose({ signal: limits.signal, timeout: limits.timeout ?? this.#timeout })
    } catch (error) {
      if (purpose === 'refund') throw error
      return this.#fallback(error)
    }
    return keys.decide(purpose, key, { ...rate, varies: keys === this.#hits }, cost, limits)
  }

  async reset(key: string, options: WaitOptions = {}): Promise<void> {
    await (await this.#choose(options)).reset(key, options)
  }

  async #choose(limits: WaitOptions): Promise<Keys> {
    const [own, hits] = await withLimits(this.internals, `looking for ${this.#paths[0]}`, limits, signal =>
      untilDone(this.internals, signal, () =>
        Promise.all(this.#paths.map(path => except('NO_AUTH', this.#zk.exists(path, { signal })))),
      ),
    )
    return own !== undefined || hits === undefined ? this.#own : this.#hits
  }
}
