/**
 * Reads this peer's checkpoint for a SNAP, a backup, an upload or an export, and compares it with its digest (D15).
 * - The read that finds damage fails. Later readers get the tree from memory, which is intact.
 * - The peer keeps running, because its memory may be the last good copy. The core asks a leader for a snapshot.
 */
import type { Input } from '../../core/input.ts'
import type { Replica } from '../../core/replica.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { causeFields } from '../../model/health-causes.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { chunksOfSorted } from '../../storage/snapshot-chunks.ts'
import type { SnapshotReader, Storage } from '../../storage/storage.ts'
import type { RecentEvents } from '../monitors/recent-events.ts'
import type { DirectoryWatch } from './directory-watch.ts'
import { SnapshotCheck } from './snapshot-check.ts'
import { storageFailed } from './storage-failure.ts'

const DAMAGED = 'the checkpoint on disk does not match its digest; the tree in memory is intact'
const NEXT = 'A leader repairs the data. With fewer than three voters, take a new backup before this peer stops'

/** Only this read has failed. The next one succeeds. */
export class DamagedCheckpoint extends ZooKeeperError {}

interface CheckpointReadsDependencies {
  readonly storage: Pick<Storage, 'readSnapshot'>
  readonly inMemory: boolean
  readonly directory?: Pick<DirectoryWatch, 'check' | 'isMissing'> | undefined
  readonly replica: () => Replica
  /** Resolves when the current state, or a later one, is durable. */
  readonly checkpoint: () => Promise<void>
  readonly clock: Pick<Clock, 'afterLoop'>
  readonly logger: Logger
  readonly recentEvents: Pick<RecentEvents, 'checkpointDamaged' | 'checkpointRepaired'>
  readonly input: (input: Input) => void
}

export class CheckpointReads {
  readonly #dependencies: CheckpointReadsDependencies
  /** A snapshot replaces this object, so a reader of the former tree cannot blame the new one. */
  #tree = { isDamaged: false }

  constructor(dependencies: CheckpointReadsDependencies) {
    this.#dependencies = dependencies
  }

  /**
   * The last checkpoint. Its chunks end with `DamagedCheckpoint` if this read is the one that finds damage.
   * @param checksItself the reader compares the digest too, and gets no such error
   */
  async readSnapshot({ checksItself = false } = {}): Promise<SnapshotReader> {
    const { storage, inMemory, input } = this.#dependencies
    if (inMemory) return storage.readSnapshot()
    const tree = this.#tree
    const reader = await (tree.isDamaged ? this.#fromMemoryOnceDurable() : this.#fromDisk(checksItself))
    const close = (): Promise<void> => {
      // The repair interrupts this peer's clients, so it waits for the end of the read.
      if (tree.isDamaged && tree === this.#tree) input({ kind: 'checkpointDamaged' })
      return reader.close()
    }
    return { ...reader, close }
  }

  /**
   * The current state, or a slightly later one. While files of the data directory are missing, it comes from memory
   * without a checkpoint, which could fail the storage (D16).
   */
  async readCurrent(options?: { checksItself?: boolean }): Promise<SnapshotReader> {
    const { directory, checkpoint } = this.#dependencies
    if (directory !== undefined) await directory.check()
    if (!directory?.isMissing) await checkpoint()
    return directory?.isMissing ? this.#fromMemory() : this.readSnapshot(options)
  }

  snapshotInstalled(): void {
    if (this.#tree.isDamaged) {
      this.#dependencies.logger.info('repaired: a snapshot of the leader has replaced the damaged checkpoint')
      this.#dependencies.recentEvents.checkpointRepaired()
    }
    this.#tree = { isDamaged: false }
  }

  async #fromDisk(checksItself: boolean): Promise<SnapshotReader> {
    const tree = this.#tree
    const reader = await this.#dependencies.storage.readSnapshot()
    const { zxid, time, digest } = reader
    const chunks = { [Symbol.asyncIterator]: () => this.#checked(reader, tree, checksItself) }
    return { zxid, time, digest, chunks, close: () => reader.close() }
  }

  async *#checked(
    reader: SnapshotReader,
    tree: { isDamaged: boolean },
    checksItself: boolean,
  ): AsyncGenerator<Uint8Array, void> {
    const { logger, recentEvents, input } = this.#dependencies
    const check = new SnapshotCheck(reader)
    try {
      for await (const chunk of reader.chunks) {
        check.add(chunk)
        yield chunk
      }
    } catch (error) {
      // The storage has stopped (D2). Its next write would report a failed disk, and not the damage.
      if (hasCode(error, 'DATA_CORRUPT')) input(storageFailed(error))
      throw error
    }
    if (!check.isDamaged()) return
    if (!tree.isDamaged && tree === this.#tree) {
      logger.error(DAMAGED, { ...causeFields('disk-damaged'), next: NEXT })
      recentEvents.checkpointDamaged(DAMAGED, NEXT)
    }
    tree.isDamaged = true
    if (!checksItself) throw new DamagedCheckpoint('DATA_CORRUPT', `${DAMAGED}. Try again`)
  }

  /** The log that follows a SNAP is read from disk, so the durable log must reach this state (Z30). */
  async #fromMemoryOnceDurable(): Promise<SnapshotReader> {
    const reader = this.#fromMemory()
    await this.#dependencies.checkpoint()
    return reader
  }

  #fromMemory(): SnapshotReader {
    const { replica, clock } = this.#dependencies
    const { zxid, time, digest, tree, sessions } = replica()
    const [znodes, records] = [tree.freeze(), [...sessions.all()]]
    async function* read(): AsyncGenerator<Uint8Array, void> {
      for await (const chunk of chunksOfSorted(znodes, records)) {
        yield chunk
        await new Promise<void>(resolve => clock.afterLoop(resolve))
      }
    }
    return { zxid, time, digest, chunks: { [Symbol.asyncIterator]: read }, close: async () => {} }
  }
}
