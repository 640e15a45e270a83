/**
 * Watches for a data directory that was deleted, emptied, moved or replaced (D16). Meanwhile the core refuses writes.
 * - It checks the log's own file once a second and beside an append, and all files every three seconds.
 * - The core learns of a missing file before the append that has found it completes.
 * - Once the storage has failed, the files count as missing until the peer stops, even if they come back.
 * - A check that fails changes nothing. Nothing is reported after stop().
 */
import type { Input } from '../../core/input.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { type HealthCause, warningCause } from '../../model/health-causes.ts'
import { DISK_POLL_MS, FULL_CHECK_MS } from '../../model/timing.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { scheduleCheck } from '../../platform/waits.ts'
import type { WatchedStorage } from '../../storage/storage.ts'

/** Appends share one check for this long. So a write that begins this soon after a deletion can be acknowledged. */
export const APPEND_CHECK_MS = 100

const POLLS_PER_FULL_CHECK = FULL_CHECK_MS / DISK_POLL_MS

const NEXT =
  'If other members have the data, start this peer with an empty directory. Otherwise take a backup before it stops, ' +
  'and restore that'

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
  /** When the last check for an append began. A poll does not count, because no append waits for its result. */
  #checkedAt = Number.NEGATIVE_INFINITY
  #hasFailed = false
  #polls = 0
  #stopped = false
  #cancelTimer: (() => void) | undefined

  constructor(dependencies: DirectoryWatchDependencies) {
    this.#dependencies = dependencies
  }

  get isMissing(): boolean {
    return this.#missing !== undefined
  }

  /** The time since a check found files missing. Zero if none is. */
  get missingMs(): number {
    return this.#missing === undefined ? 0 : this.#dependencies.clock.now() - this.#missing.since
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

  /** The append must wait for the result. Undefined if no check is due. */
  checkForAppend(): Promise<void> | undefined {
    const now = this.#dependencies.clock.now()
    if (now - this.#checkedAt < APPEND_CHECK_MS) return undefined
    this.#checkedAt = now
    return this.check('log')
  }

  /**
   * Throws the error of a call to the storage, unless files are missing. Otherwise tells the core, which decides
   * whether the peer stops.
   */
  async storageFailed(error: unknown): Promise<void> {
    if (!hasCode(error, 'STORAGE_FAILED')) throw error
    if (this.#hasFailed) return
    await this.check()
    if (this.#missing === undefined) throw error
    this.#hasFailed = true
    const { code, message } = this.failure()
    this.#dependencies.input({ kind: 'storageFailed', code, reason: message, isMissing: true })
  }

  /** The error that stops a peer while files are missing. */
  failure(): ZooKeeperError {
    const what = `the data directory was deleted or moved: ${this.#missing?.why}`
    const next = 'If other members have the data, start this peer with an empty directory'
    return new ZooKeeperError('STORAGE_FAILED', `${what}. ${next}`)
  }

  /** Never rejects. */
  async check(files: 'log' | 'all' = 'all'): Promise<void> {
    const { storage, clock, logger, input, changed } = this.#dependencies
    // The next check makes up for one that fails.
    const why = await storage.findMissing(files).catch(() => this.#missing?.why)
    if (this.#stopped || this.#hasFailed || (why === undefined) === (this.#missing === undefined)) return
    this.#missing = why === undefined ? undefined : { why, since: clock.now() }
    const { cause } = this
    if (cause !== undefined) logger.error(cause.message, { health: cause.code, next: cause.next })
    else logger.info('the data directory is back: writes are taken', { resolved: 'disk-failed' })
    input({ kind: 'storageMissing', missing: cause !== undefined })
    changed()
  }
}
