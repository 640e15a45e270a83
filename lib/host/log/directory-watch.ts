/**
 * Watches for a data directory that was deleted, emptied, moved or replaced (D16). Meanwhile the core refuses writes.
 * - It checks the log's own file once a second and before an append, and all files every three seconds.
 * - The core learns of a missing file before the append that has found it completes.
 * - A check that fails changes nothing. Nothing is reported after stop().
 */
import type { Input } from '../../core/input.js'
import { type HealthCause, warningCause } from '../../model/health-causes.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import { scheduleCheck } from '../../platform/waits.js'
import type { WatchedStorage } from '../../storage/storage.js'
import { DISK_POLL_MS } from './disk-space.js'

/** Appends share one check for this long. So a write that begins this soon after a deletion can be acknowledged. */
export const APPEND_CHECK_MS = 100

/** A check of all files costs a third of an idle peer's CPU time, so only each third poll makes one. */
const POLLS_PER_FULL_CHECK = 3

const NEXT =
  'Take a backup before this peer stops, unless other members have the data. Then start it with an empty directory'

interface DirectoryWatchDependencies {
  readonly storage: Pick<WatchedStorage, 'findMissing'>
  readonly clock: Pick<Clock, 'now' | 'schedule' | 'scheduleCoarse'>
  readonly logger: Logger
  readonly input: (input: Input) => void
  readonly changed: () => void
}

export class DirectoryWatch {
  readonly #dependencies: DirectoryWatchDependencies
  #missing: { readonly why: string; readonly since: number } | undefined
  #checkedAt = Number.NEGATIVE_INFINITY
  #polls = 0
  #stopped = false
  #cancelTimer: (() => void) | undefined

  constructor(dependencies: DirectoryWatchDependencies) {
    this.#dependencies = dependencies
  }

  /** What is missing, and when that was found. */
  get missing(): { readonly why: string; readonly since: number } | undefined {
    return this.#missing
  }

  /** A warning, because a failed probe would restart the peer, and its memory may be the last copy. */
  get cause(): HealthCause | undefined {
    if (this.#missing === undefined) return undefined
    const message = `the data directory was deleted or moved, so writes are refused (STORAGE_LOW): ${this.#missing.why}`
    return { ...warningCause('disk-failed', message), next: NEXT }
  }

  start(): void {
    if (this.#stopped) return
    const files = ++this.#polls % POLLS_PER_FULL_CHECK === 0 ? 'all' : 'log'
    const poll = () => void this.check(files).then(() => this.start())
    this.#cancelTimer = scheduleCheck(this.#dependencies.clock, DISK_POLL_MS, poll)
  }

  stop(): void {
    this.#stopped = true
    this.#cancelTimer?.()
  }

  /** Undefined if no check is due. */
  beforeAppend(): Promise<void> | undefined {
    return this.#dependencies.clock.now() - this.#checkedAt < APPEND_CHECK_MS ? undefined : this.check('log')
  }

  /** Never rejects. */
  async check(files: 'log' | 'all' = 'all'): Promise<void> {
    const { storage, clock, logger, input, changed } = this.#dependencies
    this.#checkedAt = clock.now()
    // The next check makes up for one that fails.
    const why = await storage.findMissing(files).catch(() => this.#missing?.why)
    if (this.#stopped || (why === undefined) === (this.#missing === undefined)) return
    this.#missing = why === undefined ? undefined : { why, since: clock.now() }
    const { cause } = this
    if (cause !== undefined) logger.error(cause.message, { health: cause.code, next: cause.next })
    else logger.info('the data directory is back: writes are taken', { resolved: 'disk-failed' })
    input({ kind: 'storageMissing', missing: cause !== undefined })
    changed()
  }
}
