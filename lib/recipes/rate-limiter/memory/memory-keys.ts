/** The keys of a limiter with `durable: false`. It turns calls into questions for `SharedCounts`, and back. */
import { createHash } from 'node:crypto'
import type { ClientInternals } from '../../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { inDoubt, unlessAborted, type WaitOptions, withClientTimeout, withLimits } from '../../lease/scope.ts'
import type { RateLimitDecision } from '../key-tokens.ts'
import type { Keys, KeysOptions } from '../limited-keys.ts'
import type { Rate } from '../token-record.ts'
import { fallbackOf } from '../when-unavailable.ts'
import { KEYS_MAX, type Question } from './key-counts.ts'
import type { Outcome, SharedCounts } from './shared-counts.ts'

/** A longer key is hashed, which bounds its memory and the size of a batch. */
const KEY_LENGTH_MAX = 100
const NO_RATE: Rate = { limit: 0, windowMs: 0 }

export class MemoryKeys implements Keys {
  readonly internals: ClientInternals
  readonly #counts: SharedCounts
  readonly #prefix: string
  readonly #timeout: number | undefined
  readonly #fallback: ReturnType<typeof fallbackOf>

  /** @param name separates the limiters of a store. It has no slash. */
  constructor(counts: SharedCounts, { whenUnavailable, timeout }: KeysOptions, name = '') {
    this.internals = counts.internals
    this.#counts = counts
    counts.keepFor(this)
    this.#prefix = `${name}/`
    this.#timeout = timeout
    this.#fallback = fallbackOf(counts.internals, counts.path, whenUnavailable)
  }

  async decide(
    purpose: Question[0],
    key: string,
    { limit, windowMs, blockMs = 0 }: Rate,
    cost = 1,
    limits: WaitOptions = {},
  ): Promise<RateLimitDecision> {
    try {
      const outcome = await this.#ask([purpose, this.#nameOf(key), cost, limit, windowMs, blockMs], limits)
      if (typeof outcome === 'string') throw this.#errorOf(outcome)
      const [remaining, retryAfterMs, resetMs] = outcome
      return { allowed: retryAfterMs === 0, remaining, retryAfterMs, resetMs, degraded: false }
    } catch (error) {
      if (purpose === 'refund' || purpose === 'reset') throw error
      return this.#fallback(error)
    }
  }

  async reset(key: string, options: WaitOptions = {}): Promise<void> {
    await withClientTimeout(this.internals, `resetting a key of ${this.#counts.path}`, options, signal =>
      this.decide('reset', key, NO_RATE, 0, { signal }),
    )
  }

  /** Without limits a call needs no timer, because the bus ends a request to a silent instance. */
  #ask(question: Question, { signal, timeout = this.#timeout }: WaitOptions): Outcome | Promise<Outcome> {
    if (signal === undefined && timeout === undefined) return this.#counts.ask(question)
    return withLimits(this.internals, `counting in ${this.#counts.path}`, { signal, timeout }, ended =>
      unlessAborted(ended, Promise.resolve(this.#counts.ask(question))).catch(error => {
        throw ended.aborted ? inDoubt(error) : error
      }),
    )
  }

  #nameOf(key: string): string {
    const name = this.#prefix + key
    return name.length <= KEY_LENGTH_MAX ? name : createHash('sha256').update(name, 'utf16le').digest('base64url')
  }

  #errorOf(outcome: Outcome & string): ZooKeeperError {
    const { path } = this.#counts
    if (outcome === 'full')
      return new ZooKeeperError('QUOTA_EXCEEDED', `the key's owner has ${KEYS_MAX} keys, or no memory for more`, {
        path,
      })
    return new ZooKeeperError('CONNECTION_LOSS', 'the owner of the key did not answer', { path, outcome: 'unknown' })
  }
}
