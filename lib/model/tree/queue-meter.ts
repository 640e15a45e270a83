/**
 * What the takers of queues tell `metrics()`. A peer's clients share a meter.
 * The label of a queue may change with its ACL. So a count gets its label at the next read, and no counter ever jumps.
 */

export interface Deliveries {
  done: number
  failed: number
  sumMs: number
  /** Not cumulative. The last bucket counts the times above all of RUN_BOUNDS_MS. */
  readonly buckets: number[]
}

/** A job takes longer than a request, so it has its own bounds. */
export const RUN_BOUNDS_MS = [5, 25, 100, 250, 1000, 2500, 10_000, 30_000, 60_000, 300_000, 900_000, 3_600_000]
/** The most queues, or schedules, that have their path as a label. */
export const NAMED_MAX = 100
/** A label reaches the text of alerts, which a direction control would reorder. */
export const LABEL = /^\P{Bidi_Control}{1,255}$/u
export const OTHER = 'other'
const UNREAD_MAX = 1000

const none = (): Deliveries => ({ done: 0, failed: 0, sumMs: 0, buckets: Array(RUN_BOUNDS_MS.length + 1).fill(0) })

export class QueueMeter {
  /** By path: the counts since the last read. */
  readonly #unread = new Map<string, Deliveries>()
  /** By label. */
  readonly #totals = new Map<string, Deliveries>()

  /** The queues that the next read asks about. */
  get paths(): string[] {
    return [...new Set([...this.#totals.keys(), ...this.#unread.keys()])].filter(path => path !== OTHER)
  }

  /** Gives the queue its series, so that its first failure is an increase. */
  add(path: string): Deliveries {
    const isKept = this.#unread.size < UNREAD_MAX || this.#unread.has(path)
    return this.#unread.getOrInsertComputed(isKept ? path : OTHER, none)
  }

  /** @param outcome undefined for a delivery that is neither, such as a postponed one */
  ended(path: string, ms: number, outcome: 'done' | 'failed' | undefined): void {
    const counts = this.add(path)
    if (outcome !== undefined) counts[outcome]++
    counts.sumMs += ms
    counts.buckets[RUN_BOUNDS_MS.findLastIndex(bound => ms > bound) + 1]!++
  }

  /** The counts by label. @param named the paths that may be a label */
  read(named: ReadonlySet<string>): ReadonlyMap<string, Deliveries> {
    const totals = this.#totals
    for (const label of totals.keys()) if (label !== OTHER && !named.has(label)) totals.delete(label)
    for (const [path, { done, failed, sumMs, buckets }] of this.#unread) {
      const hasRoom = totals.has(path) || totals.size - Number(totals.has(OTHER)) < NAMED_MAX
      const total = totals.getOrInsertComputed(hasRoom && named.has(path) ? path : OTHER, none)
      total.done += done
      total.failed += failed
      total.sumMs += sumMs
      for (const [at, count] of buckets.entries()) total.buckets[at]! += count
    }
    this.#unread.clear()
    return totals
  }
}

/** @param internals of a client */
export function queueMeterOf(internals: { queues?: QueueMeter }): QueueMeter {
  internals.queues ??= new QueueMeter()
  return internals.queues
}
