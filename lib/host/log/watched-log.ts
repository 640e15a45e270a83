/**
 * The writes of a peer whose data directory may go missing (D16).
 * - Everything goes to the storage for as long as that works. So a directory that is moved back is complete.
 * - If the storage fails while files are missing, the core learns that before any completion. It stops, unless this
 *   peer is the only voter. That one drops its appends and checkpoints, because a backup needs the txn of a session.
 * - An epoch or a truncation always needs the storage.
 * - A learner stops rather than acknowledge new data. Its leader has taken that write, so it has its directory.
 */
import { needsSpace } from '../../core/operations/operations.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import { LEARNER_GRACE_MS } from '../../model/timing.ts'
import type { ReplicaChanges } from '../../model/tree/replica-image.ts'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import type { Storage } from '../../storage/storage.ts'
import type { SteppedCore } from '../stepped-core.ts'
import type { DirectoryWatch } from './directory-watch.ts'

type Calls = 'append' | 'truncate' | 'saveEpochs' | 'checkpoint'
/** What the log writer and the checkpointer call. */
export type LogStorage = Pick<Storage, Calls | 'logBytesSinceCheckpoint' | 'endRepair' | 'reclaimSpace'>

export class WatchedLog implements LogStorage {
  readonly #storage: LogStorage
  readonly #watch: DirectoryWatch
  readonly #core: Pick<SteppedCore, 'status'>

  constructor(storage: LogStorage, watch: DirectoryWatch, core: Pick<SteppedCore, 'status'>) {
    this.#storage = storage
    this.#watch = watch
    this.#core = core
  }

  async append(proposals: readonly Proposal[]): Promise<void> {
    const watch = this.#watch
    const isLate = watch.missingMs >= LEARNER_GRACE_MS && this.#core.status.role !== 'leading'
    if (isLate && proposals.some(({ txn }) => needsSpace(txn))) throw watch.failure()
    // Both wait in libuv's pool at the same time.
    const checking = watch.checkForAppend()
    try {
      await this.#storage.append(proposals)
    } catch (error) {
      await watch.storageFailed(error)
    }
    if (checking !== undefined) await checking
  }

  async checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    // It makes new files. The check stops a storage whose directory has been replaced by another one.
    await this.#watch.check()
    return this.#storage.checkpoint(changes).catch(async error => {
      await this.#watch.storageFailed(error)
      return { base: ZERO }
    })
  }

  /** Zero while files are missing, so that no checkpoint is due. It would need new files, and fail the storage. */
  logBytesSinceCheckpoint(): number {
    return this.#watch.isMissing ? 0 : this.#storage.logBytesSinceCheckpoint()
  }

  truncate(after: Zxid): Promise<void> {
    return this.#storage.truncate(after).catch(this.#rethrow)
  }

  saveEpochs(epochs: Epochs): Promise<void> {
    return this.#storage.saveEpochs(epochs).catch(this.#rethrow)
  }

  async endRepair(): Promise<void> {
    await this.#storage.endRepair?.()
  }

  reclaimSpace(): void {
    this.#storage.reclaimSpace?.()
  }

  readonly #rethrow = async (error: unknown): Promise<never> => {
    await this.#watch.storageFailed(error)
    throw this.#watch.failure()
  }
}
