/**
 * Tells why commits are slow. LevelDB's fsyncs run in libuv's thread pool, with the application's crypto, DNS and file
 * calls. Before a write, a probe measures the wait for a thread. The rest of the write's time is the disk's.
 *
 * - One measurement runs at a time, at most one in MEASURE_EVERY_MS, so that measuring costs nothing.
 * - A store that fails during a measurement ends the measuring, as it ends the peer.
 * - The warning of each cause comes once a minute at most.
 */
import { causeFields, type HealthCause, type HealthCode, remark } from '../../model/health-causes.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import type { PoolProbe } from '../../platform/pool-probe.js'

/** The longest of the last 10 s, in milliseconds; 0 when nothing was written. */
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

export interface CommitWatchPorts {
  readonly clock: Pick<Clock, 'now'>
  readonly probe: PoolProbe
  readonly logger: Logger
}

export const MEASURE_EVERY_MS = 100
const SLOW_COMMIT_MS = 200
const WINDOW_MS = 10_000
/** So many slow commits within the window are reported. A single one is not. */
const SLOW_COMMITS = 3
const WARN_EVERY_MS = 60_000

/** A commit that is still under way after this time is reported at once, since it may never end. */
const STUCK_MS = 3000

const codes = { pool: 'pool-busy', loop: 'event-loop-blocked', disk: 'disk-slow' } as const

export class CommitWatch {
  readonly #ports: CommitWatchPorts
  #measured: Measured[] = []
  #measuring = false
  /** Since when the write under way waits. Writes do not overlap. */
  #writingSince: number | undefined
  #awaitsPool = false
  #beganAt = Number.NEGATIVE_INFINITY
  readonly #warnedAt = new Map<HealthCode, number>()

  constructor(ports: CommitWatchPorts) {
    this.#ports = ports
  }

  /** Call this before a write, and the returned function when the write is durable. */
  begin(): () => void {
    const { clock, probe } = this.#ports
    const at = clock.now()
    this.#writingSince = at
    if (this.#measuring || at - this.#beganAt < MEASURE_EVERY_MS) return this.#written
    this.#measuring = true
    this.#awaitsPool = true
    this.#beganAt = at
    const busyAtFirst = probe.loopBusyMs()
    let waited: number | undefined
    let total: number | undefined
    let busy = 0
    const both = (): void => {
      if (waited !== undefined && total !== undefined) this.#record(total, Math.min(waited, total), busy)
    }
    probe.ask(() => {
      this.#awaitsPool = false
      waited = clock.now() - at
      both()
    })
    return () => {
      this.#written()
      total = clock.now() - at
      busy = probe.loopBusyMs() - busyAtFirst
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

  /** What is wrong and what to do; undefined while commits are fast enough. */
  get cause(): HealthCause | undefined {
    const slow = this.#recent().filter(({ totalMs }) => totalMs >= SLOW_COMMIT_MS)
    if (slow.length < SLOW_COMMITS) return undefined
    const count = (cause: Cause) => slow.filter(each => each.cause === cause).length
    const cause = (['pool', 'loop', 'disk'] as const).reduce((a, b) => (count(b) > count(a) ? b : a))
    const longest = Math.round(Math.max(...slow.map(({ totalMs }) => totalMs)))
    return remark(codes[cause], `commits are slow (up to ${longest} ms): ${this.#cure(cause)}`)
  }

  /** The causes that the log got in the last minute. */
  get warned(): HealthCode[] {
    const since = this.#ports.clock.now() - WARN_EVERY_MS
    return [...this.#warnedAt].filter(([, at]) => at > since).map(([code]) => code)
  }

  /** @param awakeMs since this process last stood still, which is not the disk's fault */
  stuck(awakeMs: number): HealthCause | undefined {
    if (this.#writingSince === undefined) return undefined
    const ms = Math.round(Math.min(this.#ports.clock.now() - this.#writingSince, awakeMs))
    if (ms < STUCK_MS) return undefined
    const cause = this.#awaitsPool ? 'pool' : 'disk'
    return remark(codes[cause], `commits are slow (one has waited for ${ms} ms): ${this.#cure(cause)}`)
  }

  #record(totalMs: number, poolWaitMs: number, busyMs: number): void {
    this.#measuring = false
    const cause = busyMs >= totalMs / 2 ? 'loop' : poolWaitMs >= totalMs / 2 ? 'pool' : 'disk'
    const at = this.#ports.clock.now()
    this.#measured = [...this.#recent(), { at, totalMs, poolWaitMs, syncMs: totalMs - poolWaitMs, cause }]
    if (totalMs < SLOW_COMMIT_MS) return
    const slow = this.cause
    if (slow === undefined || this.warned.includes(slow.code)) return
    this.#warnedAt.set(slow.code, at)
    const { logger, probe } = this.#ports
    const times = { poolWaitMs: Math.round(this.times.poolWaitMs), syncMs: Math.round(this.times.syncMs) }
    logger.warn(slow.message, { ...times, poolThreads: probe.threads, ...causeFields(slow.code) })
  }

  #recent(): Measured[] {
    const since = this.#ports.clock.now() - WINDOW_MS
    return this.#measured.filter(({ at }) => at > since)
  }

  #cure(cause: Cause): string {
    switch (cause) {
      case 'pool':
        return (
          `they wait for one of the ${this.#ports.probe.threads} threads of libuv's pool, which other calls of this process keep busy (crypto, ` +
          'dns.lookup, files, zlib). Start it with UV_THREADPOOL_SIZE above the number of such calls at a time'
        )
      case 'loop':
        return 'the event loop is busy with other work of this process. Move that to a worker thread or another process'
      case 'disk':
        return 'the disk takes that long to sync the log. Give it a faster one, or one of its own'
    }
  }
}
