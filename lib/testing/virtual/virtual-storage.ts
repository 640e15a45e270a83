/**
 * The Storage of one process, over its machine's disk (virtual-disk.ts). Operations take time, may fail, and are
 * interrupted by a crash.
 *
 * - A promise resolves only after the disk has performed the operation.
 * - After an error no write is accepted (D2).
 * - A paused process gets no results. A process that has ended changes nothing.
 */
import { ZooKeeperError } from '../../model/errors.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import type { Proposal } from '../../model/messages/proposal.js'
import type { ReplicaChanges, ReplicaImage } from '../../model/tree/replica-image.js'
import type { Zxid } from '../../model/zxid.js'
import type {
  NoteName,
  Recovered,
  SnapshotHeader,
  SnapshotInstaller,
  SnapshotReader,
  Storage,
} from '../../storage/storage.js'
import type { ReplacedQuery, ZnodeHistory } from '../../storage/znode-history.js'
import type { DiskOptions, VirtualDisk } from './virtual-disk.js'
import type { VirtualProcess } from './virtual-process.js'

/** A pending operation. */
interface Operation {
  readonly what: string
  /** Performs the whole operation. */
  readonly perform: () => Promise<unknown>
  /** Whether a crash may leave the operation done. A read leaves nothing on the disk. */
  readonly writes: boolean
  /** Performs the part that a crash may leave. */
  readonly performPart: (() => Promise<unknown>) | undefined
  readonly reject: (error: ZooKeeperError) => void
  /** Starts or restarts the operation, with the current delay of the disk. */
  readonly begin: () => void
  readonly cancel: () => void
  /** The disk has performed the operation, but the process does not know it yet. */
  happened: boolean
}

export class VirtualStorage implements Storage {
  readonly #disk: VirtualDisk
  readonly #process: VirtualProcess
  readonly #options: DiskOptions
  readonly #underWay = new Set<Operation>()
  #idle: (() => void)[] = []
  #failed: ZooKeeperError | undefined
  #gone = false

  constructor(disk: VirtualDisk, process: VirtualProcess, options: DiskOptions) {
    this.#disk = disk
    this.#process = process
    this.#options = options
  }

  open(): Promise<Recovered> {
    return this.#read('open', () => {
      if (this.#disk.full) throw new ZooKeeperError('STORAGE_FAILED', 'open: there is no room on the disk')
      return this.#disk.open()
    })
  }
  beginRepair(): Promise<Recovered> {
    // After a crash the damage is still there, and is found again.
    return this.#later('beginRepair', async () => (this.#gone ? Promise.reject(gone()) : this.#disk.beginRepair()))
  }
  endRepair(): Promise<void> {
    return this.#write('endRepair', async () => this.#disk.endRepair())
  }
  append(proposals: readonly Proposal[]): Promise<void> {
    return this.#write(
      `append ${proposals.length}`,
      () => {
        this.#disk.durable = proposals.at(-1)!.zxid
        return this.#disk.store.append(proposals)
      },
      () => this.#disk.store.append(proposals.slice(0, this.#options.random.below(proposals.length + 1))),
    )
  }
  truncate(after: Zxid): Promise<void> {
    return this.#write('truncate', () => {
      this.#disk.durable = after
      return this.#disk.store.truncate(after)
    })
  }
  saveEpochs(epochs: Epochs): Promise<void> {
    return this.#write('saveEpochs', () => {
      this.#disk.epochs = epochs
      return this.#disk.store.saveEpochs(epochs)
    })
  }
  /** Takes no time, so that a run without notes draws no delay for them. */
  async readNote(name: NoteName): Promise<string | undefined> {
    return this.#disk.notes.get(name)
  }
  saveNote(name: NoteName, text: string): Promise<void> {
    return this.#write('saveNote', async () => void this.#disk.notes.set(name, text))
  }
  checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    return this.#write('checkpoint', () => this.#disk.store.checkpoint(changes))
  }

  async *readHistory(after: Zxid): AsyncIterable<readonly Proposal[]> {
    for await (const batch of this.#disk.store.readHistory(after)) {
      await this.#read('read', async () => undefined)
      yield batch
    }
  }

  async readSnapshot(): Promise<SnapshotReader> {
    const reader = await this.#read('readSnapshot', () => this.#disk.store.readSnapshot())
    const later = (): Promise<undefined> => this.#read('read', async () => undefined)
    async function* chunks(): AsyncGenerator<Uint8Array, void, undefined> {
      for await (const chunk of reader.chunks) {
        await later()
        yield chunk
      }
    }
    return {
      zxid: reader.zxid,
      time: reader.time,
      digest: reader.digest,
      chunks: { [Symbol.asyncIterator]: chunks },
      close: () => reader.close(),
    }
  }

  async installSnapshot(snapshot: SnapshotHeader): Promise<SnapshotInstaller> {
    const installer = await this.#write('installSnapshot', () => this.#disk.store.installSnapshot(snapshot))
    return {
      write: chunk => this.#write('snapshotChunk', () => installer.write(chunk)),
      finish: () =>
        this.#write<ReplicaImage>('finishSnapshot', () => {
          this.#disk.durable = snapshot.zxid
          return installer.finish()
        }),
      abort: () => installer.abort(),
    }
  }

  get znodeHistory(): ZnodeHistory | undefined {
    const history = this.#disk.store.znodeHistory
    const later = (): Promise<undefined> => this.#read('read', async () => undefined)
    async function* read(query: ReplacedQuery) {
      for await (const batch of history!.read(query)) {
        await later()
        yield batch
      }
    }
    return history && { since: history.since, read }
  }

  logBytesSinceCheckpoint(): number {
    return this.#disk.store.logBytesSinceCheckpoint()
  }

  freeBytes(): Promise<number> {
    return this.#later('freeBytes', async () => this.#disk.freeBytes)
  }

  async close(): Promise<void> {
    if (this.#gone) return
    while (this.#underWay.size > 0) await new Promise<void>(resolve => this.#idle.push(resolve))
    this.#gone = true
    await this.#disk.store.close()
  }

  /** Restarts the pending operations in their order. */
  hurry(): void {
    for (const { begin, cancel, happened } of this.#underWay) {
      if (happened) continue
      cancel()
      begin()
    }
  }

  crash(): void {
    this.#gone = true
    const { random } = this.#options
    const error = gone()
    for (const { writes, perform, performPart, reject, cancel, happened } of this.#underWay) {
      cancel()
      const left = happened || !writes ? 2 : random.below(3)
      if (left === 0) perform().catch(() => undefined)
      else if (left === 1) performPart?.().catch(() => undefined)
      reject(error)
    }
    this.#underWay.clear()
    this.#settled()
  }

  /** Like `#later`. If it fails, no later write is accepted. */
  #write<T>(what: string, perform: () => Promise<T>, performPart?: () => Promise<unknown>): Promise<T> {
    if (this.#failed !== undefined) return Promise.reject(this.#failed)
    return this.#later(what, perform, performPart, true)
  }

  #read<T>(what: string, perform: () => Promise<T>): Promise<T> {
    return this.#later(what, async () => {
      if (!this.#disk.failRead) return perform()
      this.#disk.failRead = false
      throw new ZooKeeperError('STORAGE_FAILED', `${what}: the disk does not read`)
    })
  }

  #later<T>(what: string, perform: () => Promise<T>, performPart?: () => Promise<unknown>, writes = false): Promise<T> {
    if (this.#gone) return Promise.reject(new ZooKeeperError('CLOSED', 'the store is closed'))
    const { timeline, random, done } = this.#options
    return new Promise<T>((resolve, reject) => {
      // A paused process gets the result later.
      const enter = (settle: () => void): void =>
        this.#process.enter(() => {
          this.#underWay.delete(operation)
          settle()
          this.#settled()
        })
      const work = (): void => {
        operation.happened = true
        if (writes && (this.#disk.failNext || this.#disk.full)) {
          this.#disk.failNext = false
          const failed = new ZooKeeperError('STORAGE_FAILED', `${what}: the disk does not write any more`)
          this.#failed = failed
          const left = random.below(3)
          if (left === 0) perform().catch(() => undefined)
          else if (left === 1) performPart?.().catch(() => undefined)
          done(`${what} fails`)
          enter(() => reject(failed))
          return
        }
        done(what)
        perform().then(
          value => enter(() => resolve(value)),
          error => enter(() => reject(error)),
        )
      }
      let stop = (): void => undefined
      const begin = (): void => {
        stop = timeline.after(this.#disk.latencyMs(), work)
      }
      const cancel = (): void => stop()
      const operation: Operation = { what, writes, perform, performPart, reject, begin, cancel, happened: false }
      begin()
      this.#underWay.add(operation)
    })
  }

  #settled(): void {
    if (this.#underWay.size > 0) return
    for (const resolve of this.#idle.splice(0)) resolve()
  }
}

function gone(): ZooKeeperError {
  return new ZooKeeperError('CLOSED', 'the process of this store is gone')
}
