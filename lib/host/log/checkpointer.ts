/**
 * Decides when a checkpoint is due, and runs it concurrently with the log. It is due after a given number of log bytes,
 * so its cost is proportional to the amount of change.
 *
 * - A quiet peer takes it earlier, because a restart after a crash replays the log that follows the checkpoint.
 * - So does a quiet peer whose tree has shrunk. Deletions add little log, and free no disk space before a checkpoint.
 * - A peer that closes takes a last one, so that its next start has little to replay.
 * - One checkpoint runs at a time. A checkpoint and the installation of a snapshot never overlap.
 * - A failed checkpoint is a storage failure.
 */
import type { Effect } from '../../core/effect.ts'
import type { Input } from '../../core/input.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { HistoryPiece } from '../../model/tree/history-piece.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Storage } from '../../storage/storage.ts'
import type { ZnodeHistoryService } from '../feeds/znode-history.ts'
import type { LogBudget } from './log-budget.ts'
import { storageFailed } from './storage-failure.ts'

type CheckpointEffect = Extract<Effect, { readonly kind: 'checkpoint' }>

/** A peer is quiet if its log grows by less than this share of `checkpointBytes` in QUIET_MS. */
const QUIET_GROWTH = 1 / 256
const QUIET_MS = 1000
/** The share of `checkpointBytes` after which a quiet peer takes a checkpoint. */
const QUIET_DUE = 1 / 16
/** A tree has shrunk if it has lost this many bytes, and this share of its size. */
const SHRUNK_BYTES = 8 * 1024 * 1024
const SHRUNK_SHARE = 1 / 16
/** A start replays less log than this in tens of milliseconds, so a closing peer takes no checkpoint for it. */
const CLOSING_BYTES_MIN = 1024 * 1024
/** A cautious estimate of how much log a checkpoint covers in a millisecond. */
const BYTES_PER_MS = 8 * 1024

interface CheckpointerDependencies {
  readonly clock: Pick<Clock, 'schedule'>
  readonly storage: Pick<Storage, 'checkpoint' | 'logBytesSinceCheckpoint' | 'reclaimSpace'>
  readonly input: (input: Input) => void
  readonly budget: Pick<LogBudget, 'checkpointBytes' | 'uncountedBytes' | 'keptBytes' | 'treeBytes'>
  /** Undefined without `historyKept`. */
  readonly znodeHistory?: Pick<ZnodeHistoryService, 'take' | 'written'> | undefined
}

/** A caller that waits until a checkpoint is durable. */
interface Waiting {
  readonly resolve: () => void
  readonly reject: (error: ZooKeeperError) => void
}

export class Checkpointer {
  readonly #dependencies: CheckpointerDependencies
  #queue: {
    readonly effect: CheckpointEffect
    readonly replaced: readonly HistoryPiece[] | undefined
    readonly treeBytes: number
    readonly awaited: readonly Waiting[]
  }[] = []
  /** Callers that wait for the next checkpoint that the core requests. */
  #awaited: Waiting[] = []
  #inFlight: Promise<void> | undefined
  #stopped = false
  /** Whether `stop` also writes the checkpoints that have not begun. */
  #finishesQueue = false
  /** The log bytes at the last request to the core. Undefined after a checkpoint. */
  #requestedAt: number | undefined
  /** The largest size of the tree since the last checkpoint. */
  #treeBytesMax: number
  #cancelWatch: (() => void) | undefined

  constructor(dependencies: CheckpointerDependencies) {
    this.#dependencies = dependencies
    this.#treeBytesMax = dependencies.budget.treeBytes
  }

  /**
   * Called after each group commit, and when the peer serves. If the core cannot begin a checkpoint, the request is
   * repeated after the log has grown by the same amount again.
   */
  review(): void {
    this.#review(Number.NEGATIVE_INFINITY)
  }

  /**
   * Resolves when the current state, or a slightly later one, is durable. If the core is receiving a snapshot, this
   * waits for its next checkpoint. Rejects with CLOSED when the peer stops.
   */
  take(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#stopped) return reject(stopped())
      this.#awaited.push({ resolve, reject })
      this.#dependencies.input({ kind: 'checkpointDue' })
    })
  }

  /** Requests a last checkpoint, if the log is long and `limitMs` is enough to write it. `stop` waits for it. */
  closing(limitMs: number): void {
    const { storage, budget } = this.#dependencies
    const logBytes = budget.checkpointBytes
    const bytes = storage.logBytesSinceCheckpoint()
    if (bytes < Math.max(CLOSING_BYTES_MIN, logBytes * QUIET_DUE)) return
    if (bytes - budget.uncountedBytes > limitMs * BYTES_PER_MS) return
    this.#finishesQueue = true
    this.#dependencies.input({ kind: 'checkpointDue' })
  }

  submit(effect: CheckpointEffect): void {
    if (this.#stopped) return
    const { treeBytes } = this.#dependencies.budget
    this.#treeBytesMax = treeBytes
    this.#queue.push({ effect, treeBytes, replaced: this.#dependencies.znodeHistory?.take(), awaited: this.#awaited })
    this.#awaited = []
    this.#inFlight ??= this.#run()
  }

  async settled(): Promise<void> {
    await this.#inFlight
  }

  async stop(): Promise<void> {
    this.#stopped = true
    this.#cancelWatch?.()
    const queue = this.#queue
    this.#rejectWaiting()
    if (this.#finishesQueue) this.#queue = queue
    await this.#inFlight
  }

  /** @param bytesBefore the log bytes QUIET_MS ago */
  #review(bytesBefore: number): void {
    if (this.#stopped || this.#inFlight !== undefined) return
    const { storage, budget } = this.#dependencies
    const logBytes = budget.checkpointBytes
    const bytes = storage.logBytesSinceCheckpoint()
    const grown = bytes - (this.#requestedAt ?? 0)
    const { treeBytes } = budget
    this.#treeBytesMax = Math.max(this.#treeBytesMax, treeBytes)
    // A txn is applied after it is logged, so only the review after QUIET_MS sees what it has deleted.
    const mayShrink = storage.reclaimSpace !== undefined && this.#treeBytesMax >= SHRUNK_BYTES
    const hasShrunk = mayShrink && this.#treeBytesMax - treeBytes >= Math.max(SHRUNK_BYTES, treeBytes * SHRUNK_SHARE)
    const isDueIfQuiet = hasShrunk || grown >= logBytes * QUIET_DUE
    const isQuiet = bytes >= bytesBefore && bytes - bytesBefore < logBytes * QUIET_GROWTH
    if (grown >= logBytes + budget.uncountedBytes || (isQuiet && isDueIfQuiet)) {
      this.#requestedAt = bytes
      this.#dependencies.input({ kind: 'checkpointDue' })
    } else if (isDueIfQuiet || (mayShrink && bytes !== bytesBefore)) this.#cancelWatch ??= this.#watch(bytes)
  }

  #watch(bytes: number): () => void {
    return this.#dependencies.clock.schedule(QUIET_MS, () => {
      this.#cancelWatch = undefined
      this.#review(bytes)
    })
  }

  async #run(): Promise<void> {
    try {
      for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
        const { op, changes } = next.effect
        const { storage, budget } = this.#dependencies
        const logBytesKept = budget.keptBytes
        const limit = logBytesKept !== undefined && { logBytesKept }
        const { replaced, treeBytes } = next
        const { base } = await storage.checkpoint({ ...changes, replaced, treeBytes, ...limit })
        this.#dependencies.znodeHistory?.written()
        this.#requestedAt = undefined
        this.#queue.shift()
        if (this.#stopped) continue
        this.#dependencies.input({ kind: 'checkpointed', op, zxid: changes.zxid, base })
        for (const { resolve } of next.awaited) resolve()
      }
    } catch (error) {
      if (!this.#stopped) this.#dependencies.input(storageFailed(error))
      this.#stopped = true
      this.#rejectWaiting()
    } finally {
      this.#inFlight = undefined
    }
    // The log may have grown meanwhile, and no further commit may come to trigger a review.
    this.review()
  }

  #rejectWaiting(): void {
    const awaited = [...this.#queue.flatMap(each => each.awaited), ...this.#awaited]
    this.#queue = []
    this.#awaited = []
    for (const { reject } of awaited) reject(stopped())
  }
}

function stopped(): ZooKeeperError {
  return new ZooKeeperError('CLOSED', 'the peer is stopping, and takes no checkpoint')
}
