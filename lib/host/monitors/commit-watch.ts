/**
 * Diagnoses slow commits. LevelDB's fsyncs share libuv's thread pool with the application's crypto, DNS and file calls.
 * Before a write, a sampler measures the queueing delay of the pool. The rest of the write's time counts as disk time.
 *
 * - One measurement runs at a time, and at most one per MEASURE_EVERY_MS, so the overhead is negligible.
 * - An unmeasured write that turns out slow gets a sample at the next check of health.
 * - If the storage fails during a measurement, measuring stops along with the peer.
 * - Each cause is logged at most once a minute.
 */
import { causeFields, type HealthCause, type HealthCode, warningCause } from '../../model/health-causes.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import type { PoolSampler } from '../../platform/pool-sampler.ts'

/** The maxima of the last 10 s, in milliseconds; 0 if nothing was written. */
export interface CommitTimes {
  /** Waiting for a thread of libuv's pool. */
  readonly poolWaitMs: number
  /** Writing and syncing the log. */
  readonly syncMs: number
}

interface Measured extends CommitTimes {
  readonly at: number
  readonly totalMs: number
  readonly cause: Cause
}
type Cause = 'pool' | 'loop' | 'disk'

/** A job of the sampler in the pool. */
interface Sample {
  readonly queuedAt: number
  ranAt: number | undefined
}

interface CommitWatchDependencies {
  readonly clock: Pick<Clock, 'now'>
  readonly sampler: PoolSampler
  readonly logger: Logger
  /** A log in memory does not use the pool, so the pool is not sampled. */
  readonly inMemory?: boolean
}

export const MEASURE_EVERY_MS = 100
const SLOW_COMMIT_MS = 200
const WINDOW_MS = 10_000
/** It takes this many slow commits within the window to cause a warning. */
const SLOW_COMMITS = 3
const WARN_EVERY_MS = 60_000

/** A commit that is still in flight after this time is reported at once, since it may never finish. */
const STUCK_MS = 3000
/** Such commits may be too slow to fill the window, so this many in a row count too. One may be a stall. */
const STUCK_COMMITS = 2
/** The peer's own calls to a hung disk could fill a smaller pool, and so delay a sample that follows the write. */
const LATE_SAMPLE_THREADS_MIN = 4

const codes = { pool: 'pool-busy', loop: 'event-loop-blocked', disk: 'disk-slow' } as const

export class CommitWatch {
  readonly #dependencies: CommitWatchDependencies
  #measured: Measured[] = []
  #measuring = false
  #stuckInARow = 0
  /** When the write in flight began. Writes do not overlap. */
  #writingSince: number | undefined
  /** The sample of the write in flight, if it has one. */
  #sample: Sample | undefined
  #beganAt = Number.NEGATIVE_INFINITY
  readonly #warnings = new RateLimit<HealthCode>(WARN_EVERY_MS)

  constructor(dependencies: CommitWatchDependencies) {
    this.#dependencies = dependencies
  }

  /** Call this before a write, and the returned function when the write is durable. */
  begin(): () => void {
    const { clock, sampler, inMemory } = this.#dependencies
    const at = clock.now()
    this.#writingSince = at
    this.#sample = undefined
    if (this.#measuring || at - this.#beganAt < MEASURE_EVERY_MS) return this.#written
    this.#measuring = true
    this.#beganAt = at
    const busyAtFirst = sampler.loopBusyMs()
    let waited = inMemory ? 0 : undefined
    let total: number | undefined
    let busy = 0
    const both = (): void => {
      if (waited !== undefined && total !== undefined) this.#record(total, Math.min(waited, total), busy)
    }
    if (!inMemory)
      this.#takeSample(() => {
        waited = clock.now() - at
        both()
      })
    return () => {
      this.#written()
      total = clock.now() - at
      busy = sampler.loopBusyMs() - busyAtFirst
      both()
    }
  }

  readonly #written = (): void => {
    this.#writingSince = undefined
  }

  get times(): CommitTimes {
    const recent = this.#recent()
    return {
      poolWaitMs: Math.max(0, ...recent.map(each => each.poolWaitMs)),
      syncMs: Math.max(0, ...recent.map(each => each.syncMs)),
    }
  }

  /** The diagnosis and the remedy. Undefined while commits are fast enough. */
  get cause(): HealthCause | undefined {
    const slow = this.#recent().filter(({ totalMs }) => totalMs >= SLOW_COMMIT_MS)
    if (slow.length < (this.#stuckInARow < STUCK_COMMITS ? SLOW_COMMITS : 1)) return undefined
    const count = (cause: Cause) => slow.filter(each => each.cause === cause).length
    const cause = (['pool', 'loop', 'disk'] as const).reduce((a, b) => (count(b) > count(a) ? b : a))
    const longest = Math.round(Math.max(...slow.map(({ totalMs }) => totalMs)))
    return warningCause(codes[cause], `commits are slow (up to ${longest} ms): ${this.#remedy(cause)}`)
  }

  /** The causes that were logged in the last minute. */
  get warned(): HealthCode[] {
    return this.#warnings.recent(this.#dependencies.clock.now())
  }

  /** @param awakeMs the time since the last stall of this process. A stall does not count against the disk. */
  stuck(awakeMs: number): HealthCause | undefined {
    if (this.#writingSince === undefined) return undefined
    const { clock, sampler, inMemory } = this.#dependencies
    const now = clock.now()
    const ms = Math.round(Math.min(now - this.#writingSince, awakeMs))
    const canSample = !inMemory && sampler.threads >= LATE_SAMPLE_THREADS_MIN
    if (canSample && this.#sample === undefined && ms >= SLOW_COMMIT_MS) this.#takeSample()
    if (ms < STUCK_MS) return undefined
    // The larger share decides: a write that has just left the pool says nothing about the disk.
    const { queuedAt = now, ranAt = now } = this.#sample ?? {}
    const cause = ranAt - Math.max(queuedAt, now - ms) >= ms / 2 ? 'pool' : 'disk'
    return warningCause(codes[cause], `commits are slow (one has waited for ${ms} ms): ${this.#remedy(cause)}`)
  }

  #takeSample(ran?: () => void): void {
    const { clock, sampler } = this.#dependencies
    const sample: Sample = { queuedAt: clock.now(), ranAt: undefined }
    this.#sample = sample
    sampler.ask(() => {
      sample.ranAt = clock.now()
      ran?.()
    })
  }

  #record(totalMs: number, poolWaitMs: number, busyMs: number): void {
    this.#measuring = false
    this.#stuckInARow = totalMs < STUCK_MS ? 0 : this.#stuckInARow + 1
    const cause = busyMs >= totalMs / 2 ? 'loop' : poolWaitMs >= totalMs / 2 ? 'pool' : 'disk'
    const at = this.#dependencies.clock.now()
    this.#measured = [...this.#recent(), { at, totalMs, poolWaitMs, syncMs: totalMs - poolWaitMs, cause }]
    if (totalMs < SLOW_COMMIT_MS) return
    const slow = this.cause
    if (slow === undefined || this.#warnings.admit(at, slow.code) === 0) return
    const { logger, sampler } = this.#dependencies
    const times = { poolWaitMs: Math.round(this.times.poolWaitMs), syncMs: Math.round(this.times.syncMs) }
    logger.warn(slow.message, { ...times, poolThreads: sampler.threads, ...causeFields(slow.code) })
  }

  #recent(): Measured[] {
    const since = this.#dependencies.clock.now() - WINDOW_MS
    return this.#measured.filter(({ at }) => at > since)
  }

  #remedy(cause: Cause): string {
    switch (cause) {
      case 'pool':
        return (
          `they wait for one of the ${this.#dependencies.sampler.threads} ` +
          "threads of libuv's pool, which other calls of this process keep busy (crypto, dns.lookup, files, zlib). " +
          'Start it with UV_THREADPOOL_SIZE above the number of such concurrent calls'
        )
      case 'loop':
        return 'the event loop is busy with other work of this process. Move that to a worker thread or another process'
      case 'disk':
        return 'the disk takes that long to sync the log. Use a faster disk, or a dedicated one'
    }
  }
}
