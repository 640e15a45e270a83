/**
 * The decisions of one process about one key. It exists while the key is in use.
 * - Calls that wait at the same time share one read and one write.
 * - A write takes a portion beyond the present need. Later calls spend it without a request.
 * - A token is granted only within a fixed time from the sending of its write, by the monotonic clock. It counts for
 *   that time and a whole window. So neither a frozen process nor a late answer grants it late.
 * - The rest of a portion is given back once at most. After a lost answer, tokens stay counted.
 */
import { hasCode } from '../../model/errors.ts'
import { onAbort } from '../../platform/waits.ts'
import { isUnknown, sleep } from '../lease/scope.ts'
import { FIRST_WRITE_MS } from './answer-times.ts'
import type { KeySweeper } from './key-sweeper.ts'
import { ANSWER_MS, answerMsOf, covers, planOf } from './portion-plan.ts'
import { DRIFT } from './token-clock.ts'
import {
  BLOCK,
  countAt,
  LIMIT_MAX,
  portionMsOf,
  type Rate,
  type Spent,
  timeOfCount,
  withoutNewest,
  withoutUnused,
} from './token-record.ts'
import type { KeyState, TokenStore } from './token-store.ts'
import { WriterQueue } from './writer-queue.ts'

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

export interface Question {
  readonly purpose: 'take' | 'peek' | 'refund'
  readonly cost: number
  readonly rate: Rate
  /** How long the call may wait, in ms. */
  readonly timeout: number
}

interface Call extends Question {
  /** By the monotonic clock. */
  readonly askedAt: number
  readonly resolve: (decision: RateLimitDecision) => void
  readonly reject: (error: unknown) => void
}

interface Portion {
  readonly entry: Spent
  readonly rate: Rate
  /** Of the key's znode. */
  readonly czxid: bigint
  /** By the monotonic clock. Until `keptUntil` no process drops the entry for its age. */
  readonly keptUntil: number
  usableUntil: number
  left: number
}

/** How long a read may justify further refusals. Then tokens that others gave back are noticed. */
const REFUSING_MS = 100

export class KeyTokens {
  /** When the ensemble last answered an attempt for this key, by `AnswerTimes.now`. */
  answeredAt = 0
  readonly #store: TokenStore
  readonly #sweeper: KeySweeper
  readonly #key: string
  readonly #path: string
  readonly #queue: WriterQueue
  readonly #calls = new Set<Call>()
  #rate: Rate
  #serving: Promise<void> | undefined
  #portion: Portion | undefined
  /** The record at the last read or write, and when that was. */
  #spent: readonly Spent[] = []
  #seenAt = Number.NEGATIVE_INFINITY
  /** The tokens that this process has granted since its last write for them, and when that was. */
  #used = 0
  #usedSince = 0
  /** After an answer that came too late, the time to allow for the next one. */
  #lateMs = 0
  #isIdle = false
  #sleep: { readonly until: number; readonly wake: AbortController } | undefined

  /** @param forget called when the key is out of use. This object must not be used afterwards. */
  constructor(store: TokenStore, sweeper: KeySweeper, key: string, forget: () => void) {
    this.#store = store
    this.#sweeper = sweeper
    this.#key = key
    this.#path = store.pathOf(key)
    this.#queue = new WriterQueue(store, this.#path)
    this.#rate = store.rate
    void this.#live(forget)
  }

  /** Decides without a request. Returns undefined if that is not possible. */
  decide(question: Question): RateLimitDecision | undefined {
    const { purpose, cost, rate } = question
    this.#isIdle = false
    const now = this.#now()
    const portion = this.#portion
    if (purpose === 'peek') return undefined
    if (portion !== undefined && now < portion.usableUntil && covers(portion.rate, rate)) {
      const change = purpose === 'take' ? cost : -cost
      if (portion.left >= change && portion.left - change <= portion.entry.tokens)
        return this.#grant(portion, change, question)
    }
    if (purpose === 'refund' || now - this.#seenAt >= REFUSING_MS || this.#remaining(rate) >= cost) return undefined
    const mustAsk = this.#blocks(question) || (this.#calls.size === 0 && this.#isFreeSoon(question, now))
    return mustAsk ? undefined : this.#decision(false, question)
  }

  /** Asks the ensemble. Rejects with the reason of `signal`, or with a permanent error. */
  ask(question: Question, signal: AbortSignal): Promise<RateLimitDecision> {
    return new Promise((resolve, reject) => {
      const call = { ...question, askedAt: this.#now(), resolve, reject }
      this.#rate = question.rate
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
    do {
      await this.#serving
      const portion = this.#portion
      this.#isIdle = portion === undefined
      const ms = portion === undefined ? portionMsOf(this.#rate) : Math.max(0, portion.usableUntil - this.#now())
      this.#sleep = { until: this.#now() + ms, wake: new AbortController() }
      await sleep(this.#store.internals, ms, this.#sleep.wake.signal)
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
    const { internals, times } = this.#store
    const end = times.begin()
    try {
      do {
        const waitMs = await this.#store.retrying(() => this.#attempt())
        this.answeredAt = times.now()
        if (waitMs > 0) await sleep(internals, waitMs)
      } while (this.#hasWork())
    } catch (error) {
      this.#portion = undefined
      for (const call of this.#calls) this.#fail(call, error)
    }
    end()
    this.#queue.leave()
    this.#lateMs = 0
    this.#serving = undefined
    this.#isIdle = false
    const [portion, sleeping] = [this.#portion, this.#sleep]
    if (portion !== undefined && sleeping !== undefined && portion.left > 0 && portion.usableUntil < sleeping.until)
      sleeping.wake.abort('a portion ends earlier')
  }

  #hasWork(): boolean {
    const portion = this.#portion
    return this.#calls.size > 0 || (portion !== undefined && portion.left > 0 && this.#now() >= portion.usableUntil)
  }

  /** Resolves with the time until the next attempt, in ms. */
  async #attempt(): Promise<number> {
    if (!this.#hasWork()) return 0
    const state = await this.#store.read(this.#path, { withTickets: this.#spent.length > 0 })
    this.#saw(state.spent, state.stat !== undefined)
    if (this.#portion !== undefined && !this.#counts(this.#portion, state)) this.#portion = undefined
    for (const call of this.#waiting('peek')) this.#settle(call, this.#decision(this.#remaining(call.rate) >= 1, call))
    if (!this.#hasWork()) return 0

    const { entry, left = 0 } = this.#portion ?? {}
    const refunds = this.#waiting('refund')
    const unused = entry === undefined ? state.spent : withoutUnused(state.spent, entry.zxid, left)
    const spent = withoutNewest(unused, costOf(refunds))
    const takes = this.#takesThatFit(countAt(spent, this.#store.time.now()))
    let blockMs: number | undefined
    if (takes.length === 0 && countAt(spent, 0) === countAt(state.spent, 0)) {
      this.#portion = undefined
      for (const call of refunds) this.#settle(call, this.#decision(true, call))
      const [first] = this.#calls
      const waits = first !== undefined && this.#isFreeSoon(first, first.askedAt)
      if (!waits) blockMs = [...this.#calls].find(call => this.#blocks(call))?.rate.blockMs
      if (blockMs === undefined) {
        const waitMs = waits ? Math.max(1, this.#freeInMs(first)) : 0
        for (const call of [...this.#calls].slice(waits ? 1 : 0))
          if (!this.#blocks(call)) this.#settle(call, this.#decision(false, call))
        return waitMs
      }
    }
    if (!this.#queue.isFirst(state.tickets)) return this.#queue.join(state.tickets)
    try {
      await (blockMs === undefined ? this.#write({ ...state, spent }, takes, refunds) : this.#block(state, blockMs))
      this.#queue.won()
    } catch (error) {
      if (!hasCode(error, 'BAD_VERSION')) throw error
      this.#queue.lost()
    }
    for (const call of this.#calls) {
      const decision =
        this.#isFreeSoon(call, call.askedAt) && this.#remaining(call.rate) < call.cost ? undefined : this.decide(call)
      if (decision !== undefined) this.#settle(call, decision)
    }
    return 0
  }

  /** The waiting calls for which there are tokens. All can share the rate of the first. */
  #takesThatFit(counted: number): Call[] {
    const takes: Call[] = []
    let count = counted
    for (const call of this.#waiting('take')) {
      const { rate } = takes[0] ?? call
      if (count + call.cost > rate.limit || !covers(rate, call.rate)) continue
      takes.push(call)
      count += call.cost
    }
    return takes
  }

  /** Gives the last portion back, and takes the tokens of `takes` with a new portion. */
  async #write(state: KeyState, takes: readonly Call[], refunds: readonly Call[]): Promise<void> {
    const rate = takes[0]?.rate ?? this.#rate
    const { tokens, usableMs, answerMs, ...plan } = planOf(state.spent, this.#store.time.now(), {
      rate,
      needed: costOf(takes),
      used: this.#used,
      usedMs: Math.max(0.001, this.#now() - this.#usedSince),
      // A late answer would cost a process with a ticket another wait in the queue.
      writeMs: Math.max(this.#store.times.writeMs * (this.#queue.ticket === undefined ? 1 : 2), this.#lateMs),
    })
    const asked = tokens === 0 ? undefined : { tokens, forMs: rate.windowMs + answerMs, limit: rate.limit }
    const former = this.#portion
    this.#portion = undefined
    const writing = this.#store.write(this.#key, { ...state, spent: plan.spent }, asked, this.#queue.ticket)
    const { stat, spent, sentAt } = await writing.catch(error => {
      if (!isUnknown(error)) this.#portion = former
      else for (const call of refunds) this.#fail(call, error)
      throw error
    })
    this.#saw(spent, true)
    for (const call of refunds) this.#settle(call, this.#decision(true, call))
    const entry = spent.find(({ zxid }) => zxid === stat.mzxid)
    const usableUntil = sentAt + usableMs * (1 - DRIFT)
    const keptUntil = sentAt + (rate.windowMs + Math.min(answerMs, portionMsOf(rate))) * (1 - DRIFT)
    const portion = entry && { entry, rate, czxid: stat.czxid, keptUntil, usableUntil, left: entry.tokens }
    this.#portion = portion
    const tookMs = this.#now() - sentAt
    if (portion !== undefined && tookMs > answerMs * (1 - DRIFT)) {
      // The next attempt gives these tokens back. One late answer may be a stall, and says little about the next.
      this.#lateMs = Math.ceil(2 * (this.#lateMs > 0 ? tookMs : Math.min(tookMs, this.#store.times.writeMs)))
      return
    }
    this.#lateMs = 0
    if (portion !== undefined) [this.#used, this.#usedSince] = [0, sentAt]
    for (const call of takes.filter(each => this.#calls.has(each)))
      if (portion !== undefined && portion.left >= call.cost) this.#settle(call, this.#grant(portion, call.cost, call))
      else if (!this.#isFreeSoon(call, call.askedAt)) this.#settle(call, this.#decision(false, call))
  }

  /** Refuses the calls that begin the block. A short one may be over when its answer comes, and they would pass. */
  async #block(state: KeyState, forMs: number): Promise<void> {
    const asked = { tokens: BLOCK, forMs, limit: BLOCK }
    const calls = this.#waiting('take')
    try {
      this.#saw((await this.#store.write(this.#key, { ...state, spent: [] }, asked, this.#queue.ticket)).spent, true)
    } catch (error) {
      // If the write was lost, the next refusal begins the block.
      if (isUnknown(error)) this.#refuse(calls)
      throw error
    }
    this.#refuse(calls)
  }

  #refuse(calls: readonly Call[]): void {
    for (const call of calls) this.#settle(call, this.#decision(false, call))
  }

  /** Whether a refusal of this call begins a block. */
  #blocks({ rate }: Question): boolean {
    return rate.blockMs !== undefined && !this.#isBlocked
  }

  get #isBlocked(): boolean {
    return countAt(this.#spent, this.#store.time.now()) > LIMIT_MAX
  }

  /** Whether the record certainly still has the portion. Otherwise giving it back could free the tokens of others. */
  #counts({ entry, czxid, keptUntil }: Portion, { stat, spent }: KeyState): boolean {
    if (stat?.czxid !== czxid) return false
    return spent.some(({ zxid }) => zxid === entry.zxid) || (this.#now() < keptUntil && stat.mtime < entry.until)
  }

  /**
   * Tokens count a little longer than a window, for the time that their answer might have taken. A caller does not see
   * that: its decision leaves it out, and one call that comes so much too early waits.
   */
  #graceMs(rate: Rate): number {
    const answerMs = Math.max(FIRST_WRITE_MS, answerMsOf(rate, this.#store.times.writeMs))
    return 1 + Math.min(answerMs, ANSWER_MS, rate.windowMs / 10)
  }

  #isFreeSoon(question: Question, askedAt: number): boolean {
    // A block has no time added for an answer.
    if (this.#isBlocked) return false
    const graceMs = Math.min(this.#graceMs(question.rate), question.timeout / 2)
    return this.#now() - askedAt + Math.max(0, this.#freeInMs(question)) <= graceMs
  }

  #freeInMs({ rate, cost }: Question): number {
    return Math.ceil(timeOfCount(this.#spent, rate.limit - cost) - this.#store.time.now())
  }

  #saw(spent: readonly Spent[], exists: boolean): void {
    this.#spent = spent
    this.#seenAt = this.#now()
    if (exists) this.#sweeper.used()
  }

  #grant(portion: Portion, cost: number, question: Question): RateLimitDecision {
    portion.left -= cost
    this.#used += Math.max(0, cost)
    return this.#decision(true, question)
  }

  #remaining({ limit }: Rate, afterMs = 0): number {
    const free = limit - countAt(this.#spent, this.#store.time.now() + afterMs) + (this.#portion?.left ?? 0)
    return Math.min(limit, Math.max(0, free))
  }

  #decision(allowed: boolean, question: Question): RateLimitDecision {
    const { rate } = question
    const now = this.#store.time.now()
    const last = this.#spent.reduce((latest, { until }) => Math.max(latest, until), now)
    const wholeMs = allowed ? rate.windowMs : (rate.blockMs ?? rate.windowMs)
    const graceMs = this.#graceMs(rate)
    const reported = (ms: number): number => (ms > wholeMs && ms <= wholeMs + graceMs ? wholeMs : ms)
    return {
      allowed,
      remaining: this.#remaining(rate, allowed && rate.counts === undefined ? graceMs : 0),
      retryAfterMs: allowed ? 0 : reported(Math.max(1, this.#freeInMs(question))),
      resetMs: reported(Math.ceil(last - now)),
      degraded: false,
    }
  }

  #waiting(purpose: Question['purpose']): Call[] {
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

function costOf(calls: readonly Call[]): number {
  return calls.reduce((sum, { cost }) => sum + cost, 0)
}
