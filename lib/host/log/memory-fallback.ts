/**
 * The writes and log reads of a peer whose data directory may go missing (D16). Its memory may then be the last copy,
 * and a backup needs a session, which is a txn. So such a peer does not stop at the first error, as D2 would have it.
 * - Everything goes to the storage for as long as that works. A directory that is moved back is then complete.
 * - If the storage fails while files are missing, the log continues in memory, and checkpoints and epochs are not
 *   saved. The peer then restarts empty, and counts in no quorum until it has synced (Z29).
 * - Truncations and received snapshots need the storage. Their failure stops the peer.
 * - A learner stops rather than acknowledge new data. Its leader has taken that write, so it has its directory.
 */
import type { Input } from '../../core/input.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import type { Proposal, Txn } from '../../model/messages/txn.js'
import type { ReplicaChanges } from '../../model/tree/replica-image.js'
import { isAfter, ZERO, type Zxid } from '../../model/zxid.js'
import type { Clock } from '../../platform/clock.js'
import { requireRetained } from '../../storage/log-retention.js'
import type { SnapshotHeader, SnapshotInstaller, Storage } from '../../storage/storage.js'
import type { SteppedCore } from '../stepped-core.js'
import type { DirectoryWatch } from './directory-watch.js'

/**
 * If all directories are deleted together, the leader may notice that after a learner. So a learner logs the writes of
 * this long. Otherwise all learners would stop, and the leader would have no quorum for a backup.
 */
export const LEARNER_GRACE_MS = 2000
/** The log in memory is halved at this length. A learner that lags further gets a snapshot. */
export const LOG_ENTRIES_MAX = 4096

type Calls = 'append' | 'truncate' | 'saveEpochs' | 'checkpoint' | 'installSnapshot' | 'readHistory'
/** The part of a storage that the parts of a peer call through the fallback. */
export type LogStorage = Pick<Storage, Calls | 'logBytesSinceCheckpoint' | 'endRepair' | 'reclaimSpace'>

interface MemoryFallbackDependencies {
  readonly storage: LogStorage
  readonly watch: Pick<DirectoryWatch, 'missing' | 'check' | 'beforeAppend'>
  readonly core: Pick<SteppedCore, 'replica' | 'status'>
  readonly clock: Pick<Clock, 'now'>
  readonly input: (input: Input) => void
}

export class MemoryFallback implements LogStorage {
  readonly #dependencies: MemoryFallbackDependencies
  /** The end of the log in the storage. */
  #last: Zxid
  /** The entries that the storage has not taken. */
  #log: Proposal[] = []
  #hasFailed = false

  constructor(dependencies: MemoryFallbackDependencies) {
    this.#dependencies = dependencies
    this.#last = dependencies.core.status.logged
  }

  async append(proposals: readonly Proposal[]): Promise<void> {
    const { storage, watch, core } = this.#dependencies
    const checking = watch.beforeAppend()
    if (checking !== undefined) await checking
    this.#requireMayAcknowledge(proposals)
    if (this.#log.length === 0) {
      try {
        await storage.append(proposals)
        this.#last = proposals.at(-1)!.zxid
        return
      } catch (error) {
        await this.#tolerate(error)
      }
    }
    const log = this.#log.concat(proposals)
    const cut = log.length - LOG_ENTRIES_MAX / 2
    const mayPurge = log.length > LOG_ENTRIES_MAX && !isAfter(log[cut]!.previous, core.replica.zxid)
    this.#log = mayPurge ? log.slice(cut) : log
  }

  async checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    try {
      return await this.#checked(storage => storage.checkpoint(changes))
    } catch (error) {
      await this.#tolerate(error)
      return { base: ZERO }
    }
  }

  logBytesSinceCheckpoint(): number {
    return this.#hasFailed ? 0 : this.#dependencies.storage.logBytesSinceCheckpoint()
  }

  async *readHistory(after: Zxid): AsyncGenerator<readonly Proposal[], void, undefined> {
    const { storage, watch, core, input } = this.#dependencies
    let reached = after
    try {
      for await (const batch of storage.readHistory(after)) {
        yield batch
        reached = batch.at(-1)!.zxid
      }
      return
    } catch (error) {
      await this.#tolerate(error)
    }
    const base = this.#log[0]?.previous ?? this.#last
    if (isAfter(base, reached)) {
      // The learner that asks again then gets a snapshot, from memory.
      if (!isAfter(base, core.replica.zxid)) input({ kind: 'historyLost', base })
      // A new leader could never commit the entries that it cannot send.
      else if (!core.status.serving) throw failureOf(watch.missing!.why)
    }
    requireRetained(base, reached)
    for (const proposal of this.#log) if (isAfter(proposal.zxid, reached)) yield [proposal]
  }

  async truncate(after: Zxid): Promise<void> {
    await this.#checked(storage => storage.truncate(after))
    this.#last = after
  }

  saveEpochs(epochs: Epochs): Promise<void> {
    return this.#checked(storage => storage.saveEpochs(epochs)).catch(error => this.#tolerate(error))
  }

  async installSnapshot(header: SnapshotHeader): Promise<SnapshotInstaller> {
    const installer = await this.#checked(storage => storage.installSnapshot(header))
    return {
      ...installer,
      finish: async history => {
        const image = await installer.finish(history)
        this.#last = header.zxid
        return image
      },
    }
  }

  async endRepair(): Promise<void> {
    await this.#dependencies.storage.endRepair?.()
  }

  reclaimSpace(): void {
    this.#dependencies.storage.reclaimSpace?.()
  }

  /** The check stops a storage whose directory belongs to another peer by now. */
  async #checked<T>(write: (storage: LogStorage) => Promise<T>): Promise<T> {
    const { watch, storage } = this.#dependencies
    await watch.check()
    return write(storage).catch(error => {
      throw watch.missing && hasCode(error, 'STORAGE_FAILED') ? failureOf(watch.missing.why) : error
    })
  }

  /** Throws the error, unless the storage has failed and its files are missing. */
  async #tolerate(error: unknown): Promise<void> {
    const { watch } = this.#dependencies
    if (!hasCode(error, 'STORAGE_FAILED')) throw error
    await watch.check()
    if (watch.missing === undefined) throw error
    this.#hasFailed = true
  }

  #requireMayAcknowledge(proposals: readonly Proposal[]): void {
    const { watch, clock, core } = this.#dependencies
    const { missing } = watch
    if (missing === undefined || clock.now() - missing.since < LEARNER_GRACE_MS) return
    if (!proposals.some(({ txn }) => storesData(txn)) || core.status.role === 'leading') return
    throw failureOf(missing.why)
  }
}

function failureOf(why: string): ZooKeeperError {
  const next = 'If other members have the data, start this peer with an empty directory'
  return new ZooKeeperError('STORAGE_FAILED', `the data directory was deleted or moved: ${why}. ${next}`)
}

/** A leader without its directory proposes no such txn: see `needsSpace`. */
function storesData(txn: Txn): boolean {
  if (txn.kind !== 'multi') return txn.kind === 'create' || txn.kind === 'setData' || txn.kind === 'setAcl'
  const last = txn.steps.at(-1)
  const leavesNothing = last?.kind === 'delete' && txn.steps.every(step => 'path' in step && step.path === last.path)
  return !leavesNothing && txn.steps.some(storesData)
}
