/**
 * Token buckets for the rate of new connections and of new sessions.
 *
 * - There are never more than `max` tokens.
 * - The caller passes the time, in monotonic milliseconds. No timer runs here.
 */
import type { ClientPortLimits, ConnectionTokenWeights } from './client-port-limits.ts'

interface Refill {
  readonly max: number
  /** `count` tokens are added every `inMs`. */
  readonly count: number
  readonly inMs: number
  /** Whole tokens only, and none before `inMs` has passed. */
  readonly whole: boolean
}

export class TokenBucket {
  readonly #refill: Refill
  #tokens: number
  #at: number

  /** A new bucket is full. */
  constructor(refill: Refill, now: number) {
    this.#refill = refill
    this.#tokens = refill.max
    this.#at = now
  }

  /** A rate of `max` a second, with a burst of `max`. Undefined for 0, which is no limit. */
  static perSecond(max: number, now: number): TokenBucket | undefined {
    return max === 0 ? undefined : new TokenBucket({ max, count: max, inMs: 1000, whole: false }, now)
  }

  /** Refills the bucket and returns the number of tokens. */
  fill(now: number): number {
    const { max, count, inMs, whole } = this.#refill
    const passed = now - this.#at
    if (whole && passed <= inMs) return this.#tokens
    const back = (passed * count) / inMs
    this.#tokens = Math.min(max, this.#tokens + (whole ? Math.floor(back) : back))
    this.#at = now
    return this.#tokens
  }

  /** False if there are too few tokens. */
  take(now: number, cost = 1): boolean {
    if (this.fill(now) < cost) return false
    this.#tokens -= cost
    return true
  }

  full(now: number): boolean {
    return this.fill(now) === this.#refill.max
  }
}

export type ConnectionTokenLimits = Pick<
  ClientPortLimits,
  Extract<keyof ClientPortLimits, `connectionToken${string}` | `connectionDrop${string}`>
>

/**
 * The limit `connectionTokensMax`, like ZooKeeper's BlueThrottle. With `connectionTokensFreezeMs`, sessions are refused
 * at random before the tokens run out, so a client that always arrives last is not starved.
 */
export class ConnectionTokens {
  readonly #limits: ConnectionTokenLimits
  readonly #now: () => number
  /** A uniform random number in [0, 1). */
  readonly #random: () => number
  readonly #max: number
  readonly #bucket: TokenBucket
  #dropProbability = 0
  #adjustedAt: number

  constructor(limits: ConnectionTokenLimits, now: () => number, random: () => number) {
    this.#limits = limits
    this.#now = now
    this.#random = random
    // Both options count sessions of the most expensive kind.
    const unit = limits.connectionTokenWeights?.global ?? 1
    const { connectionTokensMax, connectionTokensFillCount, connectionTokensFillMs: inMs } = limits
    this.#max = connectionTokensMax * unit
    this.#adjustedAt = now()
    const refill = { max: this.#max, count: connectionTokensFillCount * unit, inMs, whole: true }
    this.#bucket = new TokenBucket(refill, this.#adjustedAt)
  }

  /** The probability that a session is refused although there are tokens. */
  get dropProbability(): number {
    return this.#dropProbability
  }

  /** Whether a session of this kind may begin now. */
  take(kind: keyof ConnectionTokenWeights): boolean {
    if (this.#max === 0) return true
    const now = this.#now()
    const tokens = this.#bucket.fill(now)
    if (this.#limits.connectionTokensFreezeMs >= 0 && this.#shouldDrop(tokens, now)) return false
    return this.#bucket.take(now, this.#limits.connectionTokenWeights?.[kind])
  }

  #shouldDrop(tokens: number, now: number): boolean {
    const { connectionTokensFreezeMs, connectionDropIncrease, connectionDropDecrease } = this.#limits
    if (now - this.#adjustedAt > connectionTokensFreezeMs) {
      if (tokens === 0) this.#dropProbability = Math.min(1, this.#dropProbability + connectionDropIncrease)
      else if (this.#max - tokens <= Math.round(this.#max * this.#limits.connectionDropDecreaseRatio))
        this.#dropProbability = Math.max(0, this.#dropProbability - connectionDropDecrease)
      this.#adjustedAt = now
    }
    return this.#random() < this.#dropProbability
  }
}
