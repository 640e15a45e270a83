/**
 * The leader's jobs beside its uploads: the checks for damage, the encryption for new secrets, and the care of copies.
 * Each runs by itself, so one that fails or hangs stops neither an upload nor another job.
 */
import { reasonIn } from '../../../model/errors.ts'
import { type HealthCause, warningCause } from '../../../model/health-causes.ts'
import { InvariantViolation } from '../../../model/invariant.ts'
import { sameZxid, ZERO } from '../../../model/zxid.ts'
import { awaitAtMost, backOff } from '../../../platform/waits.ts'
import { isUnreadable } from '../../../store/backup-reader.ts'
import type { StoreContext } from '../store-task.ts'
import type { Uploader } from './uploader.ts'

/** The latest backup is read back at this interval. */
const VERIFY_EVERY_MS = 300_000
/** The pause between two looks for missing parts. Many parts lengthen it. */
const LOOK_MS = { min: 5000, perPart: 200, max: 10_000 }
/** Without `Store.hasObject` a look downloads the parts, at this mean rate. */
const LOOK_BYTES_PER_MS = 64
/** At a stop, such a download takes no more than this. */
const LAST_LOOK_BYTES = 4 * 1024 * 1024
/** An upload waits this long for the look before it. */
const WAIT_MS = 1000
/** After this many failed checks in a row, the leader assumes that a restore could not read the parts either. */
const FAILED_CHECKS_MAX = 2
const RETRY_MS = 1000
const RETRY_MS_MAX = 60_000

interface Job {
  /** Completes "the leader cannot …". */
  readonly task: string
  running?: Promise<void> | undefined
  failure?: { readonly cause: HealthCause; readonly count: number; readonly retryAt: number } | undefined
}

interface Keeper {
  encrypt(signal: AbortSignal): Promise<void>
  warn(cause: HealthCause): void
  /** The latest backup must be uploaded again. */
  damaged(): void
}

export class Upkeep {
  readonly #context: StoreContext
  readonly #uploader: Uploader
  readonly #keeper: Keeper
  readonly #jobs: Record<'look' | 'verify' | 'encrypt' | 'maintain', Job> = {
    look: { task: 'look for missing parts of the backup' },
    verify: { task: 'check the backup for damage' },
    encrypt: { task: 'encrypt older backups for the current secrets' },
    maintain: { task: 'clean up the store' },
  }
  #verifyAt: number
  #lookedAt = Number.NEGATIVE_INFINITY
  /** The zxid of the backup that the last look has found complete. */
  #complete = ZERO
  /** A base has gone out since the checks began to fail. If they still fail, a further one would not help. */
  #hasReplaced = false

  constructor(context: StoreContext, uploader: Uploader, keeper: Keeper) {
    this.#context = context
    this.#uploader = uploader
    this.#keeper = keeper
    this.#verifyAt = context.options.clock.now()
  }

  get warning(): HealthCause | undefined {
    return Object.values(this.#jobs).find(({ failure }) => failure)?.failure?.cause
  }

  /** The store answers for the index, but not for a part. Changes go on until a new base has replaced that part. */
  get needsBase(): boolean {
    return this.#failedChecks >= FAILED_CHECKS_MAX && !this.#hasReplaced
  }

  get #failedChecks(): number {
    return Math.max(this.#jobs.look.failure?.count ?? 0, this.#jobs.verify.failure?.count ?? 0)
  }

  /** A base whose upload began at this time needs no check for a while. */
  uploadedBase(at: number): void {
    // Only a check that succeeds ends the warning of one that has failed.
    if (this.#jobs.verify.failure === undefined) this.#verifyAt = at + VERIFY_EVERY_MS
    this.#hasReplaced = this.#failedChecks > 0
  }

  /** Looks for missing parts if that is due: while changes go out, and once after the last of them. */
  async look(signal: AbortSignal): Promise<void> {
    const { options, store } = this.#context
    const { latest, isBehind } = this.#uploader
    if (latest === undefined || (!isBehind && sameZxid(latest.zxid, this.#complete))) return
    const costMs = store.objects.hasObject
      ? Math.min(LOOK_MS.max, latest.parts * LOOK_MS.perPart)
      : latest.bytes / LOOK_BYTES_PER_MS
    const pauseMs = Math.max(costMs, LOOK_MS.min)
    if (pauseMs < VERIFY_EVERY_MS && options.clock.now() >= this.#lookedAt + pauseMs)
      await this.#look(this.#jobs.look, signal)
  }

  /** After the last voter has stopped, nothing could replace a missing part. */
  async lastLook(signal: AbortSignal): Promise<void> {
    const { latest } = this.#uploader
    if (latest && (this.#context.store.objects.hasObject || latest.bytes <= LAST_LOOK_BYTES))
      await this.#look({ task: this.#jobs.look.task }, signal)
  }

  /** Begins the other jobs that are due. Call it between uploads. */
  begin(signal: AbortSignal): void {
    const { options, store } = this.#context
    void this.#run(this.#jobs.encrypt, signal, () => this.#keeper.encrypt(signal))
    void this.#run(this.#jobs.maintain, signal, () => store.backups.maintain(signal))
    if (options.clock.now() < this.#verifyAt) return
    void this.#run(this.#jobs.verify, signal, async () => {
      await store.backups.verify(signal, 'latest')
      this.#verifyAt = options.clock.now() + VERIFY_EVERY_MS
    })
  }

  async #look(job: Job, signal: AbortSignal): Promise<void> {
    const { options, store } = this.#context
    if (this.#uploader.isDamaged) return
    const looking = this.#run(job, signal, async () => {
      const { zxid } = this.#uploader.latest!
      this.#lookedAt = options.clock.now()
      await store.backups.requireParts(signal)
      this.#complete = zxid
    })
    if (looking) await awaitAtMost(options.clock, { ms: WAIT_MS }, looking)
  }

  /** Undefined if the job runs already, or backs off. The promise never rejects. */
  #run(job: Job, signal: AbortSignal, work: () => Promise<void>): Promise<void> | undefined {
    const { options, host } = this.#context
    if (job.running || (job.failure && options.clock.now() < job.failure.retryAt)) return undefined
    const succeeded = (): void => {
      if (job.failure === undefined) return
      job.failure = undefined
      this.#hasReplaced &&= this.#failedChecks > 0
      host.publish()
    }
    job.running = work()
      .then(succeeded, error => (signal.aborted ? undefined : this.#failed(job, error)))
      .finally(() => {
        job.running = undefined
      })
    return job.running
  }

  #failed(job: Job, error: unknown): void {
    const { options, host } = this.#context
    if (error instanceof InvariantViolation) host.fail('INTERNAL', error.message)
    else if (isUnreadable(error)) {
      job.failure = undefined
      this.#uploader.isDamaged = true
      this.#keeper.warn(warningCause('store-damaged', `${reasonIn(error)}; the leader uploads it again`))
      this.#keeper.damaged()
    } else {
      const count = job.failure?.count ?? 0
      const cause = warningCause('store-unavailable', `the leader cannot ${job.task}: ${reasonIn(error)}`)
      job.failure = { cause, count: count + 1, retryAt: options.clock.now() + backOff(count, RETRY_MS, RETRY_MS_MAX) }
      if (count === 0) this.#keeper.warn(cause)
    }
  }
}
