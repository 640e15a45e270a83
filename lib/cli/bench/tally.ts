/** Collects the calls of one measurement from all members. */
import { type Gap, Gaps } from './gaps.ts'
import { Latencies } from './latencies.ts'
import type { Calls } from './protocol.ts'

/** Times are NaN without calls, which JSON writes as null. */
export interface Figures {
  /** Those that have succeeded. */
  readonly calls: number
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly maxMs: number
  readonly errors: number
}

/** The calls that have ended in one interval, which begins `atMs` after the start. */
export type Interval = Figures & { readonly atMs: number }

const INTERVALS = 60
/** With those of calls that end after the planned time. */
const INTERVALS_MAX = 600
const INTERVAL_MS_MIN = 100

interface Count {
  readonly latencies: Latencies
  errors: number
}

interface OfMember extends Count {
  /** The ends of the calls that have succeeded after the planned time. */
  readonly lateMs: number[]
  rssBytes: number
}

export class Tally {
  readonly all = new Latencies()
  /** The message of the first call that has failed. */
  firstError: string | undefined
  /** When the last call has succeeded or failed, by `monotonicMs`. */
  lastEnd: number
  readonly #begun: number
  readonly #members: OfMember[]
  readonly #gaps: Gaps
  #plannedMs: number
  #intervalMs: number
  #intervals: Count[] = []

  /**
   * @param begun by `monotonicMs`
   * @param spacingMs the longest time that the schedule leaves between two calls
   */
  constructor(members: number, begun: number, ms: number, spacingMs = 0) {
    const empty = (): OfMember => ({ latencies: new Latencies(), errors: 0, lateMs: [], rssBytes: 0 })
    this.#members = Array.from({ length: members }, empty)
    this.#gaps = new Gaps(spacingMs)
    this.#begun = begun
    this.lastEnd = begun
    this.#plannedMs = ms
    // The intervals begin short and double, so a run that is stopped early has a timeline too.
    this.#intervalMs = Math.max(INTERVAL_MS_MIN, ms / INTERVALS)
    while (this.#intervalMs >= 2 * INTERVAL_MS_MIN) this.#intervalMs /= 2
  }

  /** The planned time, or that until the end of the last call. */
  get elapsedMs(): number {
    return Math.max(this.#plannedMs, this.lastEnd - this.#begun)
  }

  get errors(): number {
    return this.#members.reduce((sum, { errors }) => sum + errors, 0)
  }

  add({ member, times, errors, rssBytes }: Calls): void {
    const own = this.#members[member - 1]!
    own.rssBytes = Math.max(own.rssBytes, rssBytes)
    own.errors += errors.length
    this.firstError ??= errors[0]?.message
    for (const { at } of errors) {
      this.#intervalAt(at - this.#begun).errors++
      this.lastEnd = Math.max(this.lastEnd, at)
    }
    for (let at = 0; at < times.length; at += 2) {
      const endMs = times[at]! - this.#begun
      const ms = times[at + 1]!
      this.#intervalAt(endMs).latencies.record(ms)
      own.latencies.record(ms)
      if (endMs > this.#plannedMs) own.lateMs.push(endMs)
      this.all.record(ms)
      this.#gaps.add(endMs, ms)
      this.lastEnd = Math.max(this.lastEnd, times[at]!)
    }
  }

  /** Shortens the planned time. */
  stop(now: number): void {
    this.#plannedMs = Math.min(this.#plannedMs, now - this.#begun)
  }

  total(): Figures {
    const lateMs = this.#members.flatMap(each => each.lateMs)
    return figuresOf({ latencies: this.all, errors: this.errors }, this.#plannedMs, lateMs)
  }

  ofMember(member: number): Figures & { readonly peakRssBytes: number } {
    const own = this.#members[member - 1]!
    return { ...figuresOf(own, this.#plannedMs, own.lateMs), peakRssBytes: own.rssBytes }
  }

  longestGap(): Gap {
    return this.#gaps.longest(this.elapsedMs)
  }

  timeline(): Interval[] {
    // An outage at the end has its empty intervals too.
    this.#intervalAt(this.elapsedMs - 1)
    const ms = this.#intervalMs
    return this.#intervals.map((count, index) => ({ atMs: index * ms, ...figuresOf(count, ms) }))
  }

  #intervalAt(ms: number): Count {
    while (this.#intervalMs < Math.max(Math.min(ms, this.#plannedMs) / INTERVALS, ms / INTERVALS_MAX)) this.#joinPairs()
    const index = Math.max(0, Math.floor(ms / this.#intervalMs))
    while (this.#intervals.length <= index) this.#intervals.push({ latencies: new Latencies(2), errors: 0 })
    return this.#intervals[index]!
  }

  #joinPairs(): void {
    const all = this.#intervals
    for (let at = 1; at < all.length; at += 2) {
      all[at - 1]!.latencies.add(all[at]!.latencies)
      all[at - 1]!.errors += all[at]!.errors
    }
    this.#intervals = all.filter((_, at) => at % 2 === 0)
    this.#intervalMs *= 2
  }
}

/**
 * The rate is that until `ms`, or until the end of a later call if that is higher. So one slow call does not lower it,
 * and a backlog does not raise it above the capacity.
 */
function figuresOf({ latencies, errors }: Count, ms: number, lateMs: readonly number[] = []): Figures {
  const calls = latencies.count
  const inTime = calls - lateMs.length
  const ends = Float64Array.from(lateMs).sort()
  const perSecond = ends.reduce(
    (best, end, at) => Math.max(best, (1000 * (inTime + at + 1)) / end),
    (1000 * inTime) / ms,
  )
  const [p50Ms, p99Ms, maxMs] = [0.5, 0.99, 1].map(quantile => latencies.at(quantile)) as [number, number, number]
  return { calls, perSecond, p50Ms, p99Ms, maxMs, errors }
}
