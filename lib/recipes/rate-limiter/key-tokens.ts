/**
 * The decisions of one process about one key. It exists while the key is in use.
 * - Calls that wait at the same time share one read and one write.
 * - A write takes a portion beyond the present need, sized by the recent use. Later calls spend it without a request.
 * - A portion is usable for a fixed time from the sending of its write, by the monotonic clock. It counts for that time
 *   and a whole window. So a frozen process cannot spend it late.
 * - The rest of a portion is given back once at most. After a lost answer, tokens stay counted.
 */
import { onAbort } from '../../platform/waits.js'
import { isUnknown, pause } from '../lease/scope.js'
import type { KeySweeper } from './key-sweeper.js'
import { DRIFT } from './token-clock.js'
import { countAt, type Spent, timeOfCount, withoutNewest, withoutUnused } from './token-record.js'
import type { KeyState, TokenStore } from './token-store.js'

/** The answer of a `RateLimiter`. Its numbers are as this process last saw them. */
export interface RateLimitDecision {
  /** Whether the action may go ahead. */
  readonly allowed: boolean
  /** How many tokens are left. Those in the portions of other processes count as spent. */
  readonly remaining: number
  /** After how many ms a refused call can succeed. 0 if it was allowed. */
  readonly retryAfterMs: number
  /** After how many ms all tokens of the key are free again. */
  readonly resetMs: number
  /** The ensemble did not decide, and `allowed` follows the option `whenUnavailable`. No token was taken. */
  readonly degraded: boolean
}

export type Purpose = 'take' | 'peek' | 'refund'

interface Call {
  readonly purpose: Purpose
  readonly cost: number
  readonly resolve: (decision: RateLimitDecision) => void
  readonly reject: (error: unknown) => void
}

interface Portion {
  readonly entry: Spent
  /** Of the key's znode. */
  readonly czxid: bigint
  /** By the monotonic clock. */
  readonly sentAt: number
  usableUntil: number
  left: number
}

/** A portion is at most this part of the free tokens. So the last ten are taken one by one, by any process. */
const SHARE_MAX = 0.1
/** How long a read may justify further refusals. Then tokens that others gave back are noticed. */
const REFUSING_MS = 100

export class KeyTokens {
  readonly #store: TokenStore
  readonly #sweeper: KeySweeper
  readonly #key: string
  readonly #path: string
  readonly #calls = new Set<Call>()
  #serving: Promise<void> | undefined
  #portion: Portion | undefined
  /** The record at the last read or write, and when that was. */
  #spent: readonly Spent[] = []
  #seenAt = Number.NEGATIVE_INFINITY
  /** The tokens that this process has granted since its last write for them, and when that was. */
  #used = 0
  #usedSince = 0
  #isIdle = false

  /** @param forget called when the key is out of use. This object must not be used afterwards. */
  constructor(store: TokenStore, sweeper: KeySweeper, key: string, forget: () => void) {
    this.#store = store
    this.#sweeper = sweeper
    this.#key = key
    this.#path = store.pathOf(key)
    void this.#live(forget)
  }

  /** Decides without a request. Returns undefined if that is not possible. */
  decide(purpose: Purpose, cost: number): RateLimitDecision | undefined {
    this.#isIdle = false
    const now = this.#now()
    const portion = this.#portion
    if (purpose === 'peek') return undefined
    if (portion !== undefined && now < portion.usableUntil) {
      const change = purpose === 'take' ? cost : -cost
      if (portion.left >= change && portion.left - change <= portion.entry.tokens) return this.#grant(portion, change)
    }
    if (purpose === 'refund' || now - this.#seenAt >= REFUSING_MS || this.#remaining() >= cost) return undefined
    return this.#decision(false, cost)
  }

  /** Asks the ensemble. Rejects with the reason of `signal`, or with a permanent error. */
  ask(purpose: Purpose, cost: number, signal: AbortSignal): Promise<RateLimitDecision> {
    return new Promise((resolve, reject) => {
      const call = { purpose, cost, resolve, reject }
      this.#calls.add(call)
      onAbort(signal, () => this.#fail(call, signal.reason))
      this.#serving ??= this.#serve()
    })
  }

  /** Forgets what it knows, after the key's znode was deleted. */
  clear(): void {
    this.#portion = undefined
    this.#spent = []
  }

  async #live(forget: () => void): Promise<void> {
    const { internals, portionMs } = this.#store
    do {
      await this.#serving
      const portion = this.#portion
      this.#isIdle = portion === undefined
      await pause(internals, portion === undefined ? portionMs : Math.max(0, portion.usableUntil - this.#now()))
      if (portion === undefined || portion !== this.#portion) continue
      portion.usableUntil = Number.NEGATIVE_INFINITY
      if (portion.left === 0) this.#portion = undefined
      else this.#serving ??= this.#serve()
    } while (this.#isInUse)
    forget()
  }

  /** The end of a session wakes all keys at once. Another wait for each of them would block the event loop. */
  get #isInUse(): boolean {
    if (this.#serving !== undefined) return true
    return !this.#isIdle && ((this.#portion?.left ?? 0) > 0 || this.#store.internals.session !== undefined)
  }

  async #serve(): Promise<void> {
    try {
      do await this.#store.retrying(() => this.#attempt())
      while (this.#hasWork())
    } catch (error) {
      this.#portion = undefined
      for (const call of this.#calls) this.#fail(call, error)
    }
    this.#serving = undefined
    this.#isIdle = false
  }

  #hasWork(): boolean {
    const portion = this.#portion
    return this.#calls.size > 0 || (portion !== undefined && portion.left > 0 && this.#now() >= portion.usableUntil)
  }

  async #attempt(): Promise<void> {
    if (!this.#hasWork()) return
    const { rate, time } = this.#store
    const state = await this.#store.read(this.#path)
    this.#saw(state.spent, state.stat !== undefined)
    if (this.#portion !== undefined && !this.#counts(this.#portion, state)) this.#portion = undefined
    for (const call of this.#waiting('peek')) this.#settle(call, this.#decision(this.#remaining() >= 1, 1))
    if (!this.#hasWork()) return

    const { entry, left = 0 } = this.#portion ?? {}
    const refunds = this.#waiting('refund')
    const unused = entry === undefined ? state.spent : withoutUnused(state.spent, entry.zxid, left)
    const spent = withoutNewest(
      unused,
      refunds.reduce((sum, { cost }) => sum + cost, 0),
    )
    let free = rate.limit - countAt(spent, time.now())
    const takes: Call[] = []
    for (const call of this.#waiting('take'))
      if (call.cost <= free) {
        takes.push(call)
        free -= call.cost
      }
    if (takes.length > 0 || countAt(spent, 0) < countAt(state.spent, 0))
      return this.#write({ ...state, spent }, takes, refunds, free)
    this.#portion = undefined
    for (const call of this.#calls) this.#settle(call, this.#decision(call.purpose === 'refund', call.cost))
  }

  /** Gives the last portion back, and takes the tokens of `takes` with a new portion out of `free`. */
  async #write(state: KeyState, takes: readonly Call[], refunds: readonly Call[], free: number): Promise<void> {
    const { rate, portionMs } = this.#store
    const sentAt = this.#now()
    const needed = takes.reduce((sum, { cost }) => sum + cost, 0)
    // What the recent rate would use in the time of a portion, and at most twice the last use.
    const expected = this.#used * Math.min(2, portionMs / (sentAt - this.#usedSince))
    const extra = needed === 0 ? 0 : Math.floor(Math.max(0, Math.min(expected, free * SHARE_MAX)))
    const usableMs = extra === 0 ? 0 : portionMs
    const asked = { tokens: needed + extra, forMs: rate.windowMs + usableMs, limit: rate.limit }
    const former = this.#portion
    this.#portion = undefined
    const { stat, spent } = await this.#store.write(this.#key, state, needed === 0 ? undefined : asked).catch(error => {
      if (!isUnknown(error)) this.#portion = former
      else for (const call of refunds) this.#fail(call, error)
      throw error
    })
    this.#saw(spent, true)
    for (const call of refunds) this.#settle(call, this.#decision(true, 0))
    const entry = spent.find(({ zxid }) => zxid === stat.mzxid)
    const usableUntil = sentAt + usableMs * (1 - DRIFT)
    const portion = entry && { entry, czxid: stat.czxid, sentAt, usableUntil, left: entry.tokens }
    this.#portion = portion
    if (portion !== undefined) [this.#used, this.#usedSince] = [0, sentAt]
    // These calls waited at the commit, which is the moment of their decision. Later ones need a usable portion.
    for (const call of takes.filter(each => this.#calls.has(each))) {
      const isCovered = portion !== undefined && portion.left >= call.cost
      this.#settle(call, isCovered ? this.#grant(portion, call.cost) : this.#decision(false, call.cost))
    }
    for (const call of this.#calls) {
      const decision = this.decide(call.purpose, call.cost)
      if (decision !== undefined) this.#settle(call, decision)
    }
  }

  /** Whether the record certainly still has the portion. Otherwise giving it back could free the tokens of others. */
  #counts({ entry, czxid, sentAt }: Portion, { stat }: KeyState): boolean {
    const isYoung = this.#now() - sentAt < this.#store.rate.windowMs * (1 - DRIFT)
    return isYoung && stat?.czxid === czxid && stat.mtime < entry.until
  }

  #saw(spent: readonly Spent[], exists: boolean): void {
    this.#spent = spent
    this.#seenAt = this.#now()
    if (exists) this.#sweeper.used()
  }

  #grant(portion: Portion, cost: number): RateLimitDecision {
    portion.left -= cost
    this.#used += Math.max(0, cost)
    return this.#decision(true, cost)
  }

  #remaining(): number {
    const { rate, time } = this.#store
    const free = rate.limit - countAt(this.#spent, time.now()) + (this.#portion?.left ?? 0)
    return Math.min(rate.limit, Math.max(0, free))
  }

  #decision(allowed: boolean, cost: number): RateLimitDecision {
    const { rate, time } = this.#store
    const now = time.now()
    const last = this.#spent.reduce((latest, { until }) => Math.max(latest, until), now)
    return {
      allowed,
      remaining: this.#remaining(),
      retryAfterMs: allowed ? 0 : Math.max(1, Math.ceil(timeOfCount(this.#spent, rate.limit - cost) - now)),
      resetMs: Math.ceil(last - now),
      degraded: false,
    }
  }

  #waiting(purpose: Purpose): Call[] {
    return [...this.#calls].filter(call => call.purpose === purpose)
  }

  #settle(call: Call, decision: RateLimitDecision): void {
    this.#calls.delete(call)
    call.resolve(decision)
  }

  #fail(call: Call, error: unknown): void {
    this.#calls.delete(call)
    call.reject(error)
  }

  #now(): number {
    return this.#store.internals.clock.now()
  }
}
