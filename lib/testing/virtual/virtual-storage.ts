/**
 * One process's Storage on its machine's disk. Operations take time, may fail, and are interrupted by a crash.
 *
 * - What a resolved promise reported as written is durable.
 * - After a crash, each pending operation has happened or not, at random. An append may have happened in part.
 * - After an error the content is unknown. The disk refuses writes until it is opened again (D2, D4).
 * - A paused process gets no results. A dead one changes nothing.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { ReplicaChanges, ReplicaImage } from '../../model/tree/replica-image.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { MemoryStorage } from '../../storage/memory/memory-storage.ts'
import type {
  NoteName,
  Recovered,
  SnapshotHeader,
  SnapshotInstaller,
  SnapshotReader,
  Storage,
} from '../../storage/storage.ts'
import type { ZnodeHistory } from '../../storage/znode-history.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { Timeline } from './timeline.ts'
import type { VirtualProcess } from './virtual-process.ts'

export interface OperationOptions {
  readonly timeline: Timeline
  readonly random: SeededRandom
  /** Adds an operation to the trace. */
  readonly done: (what: string) => void
}

/** What an operation reads and changes of a `VirtualDisk`. */
interface Disk {
  readonly store: MemoryStorage
  readonly notes: Map<NoteName, string>
  readonly full: boolean
  readonly freeBytes: number
  failNext: boolean
  failRead: boolean
  durable: Zxid
  epochs: Epochs
  latencyMs(): number
  open(): Promise<Recovered>
  beginRepair(): Promise<Recovered>
  endRepair(): void
}

interface Operation {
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
  readonly #disk: Disk
  readonly #process: VirtualProcess
  readonly #options: OperationOptions
  readonly #inFlight = new Set<Operation>()
  #idle: (() => void)[] = []
  #failed: ZooKeeperError | undefined
  #gone = false

  constructor(disk: Disk, process: VirtualProcess, options: OperationOptions) {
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
  /** Takes no time, and survives a crash. */
  markCommitted(zxid: Zxid): void {
    if (!this.#gone && this.#failed === undefined) this.#disk.store.markCommitted(zxid)
  }
  saveEpochs(epochs: Epochs): Promise<void> {
    return this.#write('saveEpochs', () => {
      this.#disk.epochs = epochs
      return this.#disk.store.saveEpochs(epochs)
    })
  }
  /** Takes no time, so that a run without metadata files draws no delay for them. */
  async readNote(name: NoteName): Promise<string | undefined> {
    return this.#disk.notes.get(name)
  }
  saveNote(name: NoteName, text: string): Promise<void> {
    return this.#write('saveNote', async () => void this.#disk.notes.set(name, text))
  }
  checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }> {
    return this.#write('checkpoint', () => this.#disk.store.checkpoint(changes))
  }

  readHistory(after: Zxid): AsyncIterable<readonly Proposal[]> {
    return this.#readEach(() => this.#disk.store.readHistory(after))
  }

  async readSnapshot(): Promise<SnapshotReader> {
    const reader = await this.#read('readSnapshot', () => this.#disk.store.readSnapshot())
    return { ...reader, chunks: { [Symbol.asyncIterator]: () => this.#readEach(() => reader.chunks) } }
  }

  async installSnapshot(snapshot: SnapshotHeader): Promise<SnapshotInstaller> {
    const installer = await this.#write('installSnapshot', () => this.#disk.store.installSnapshot(snapshot))
    return {
      write: chunk => this.#write('snapshotChunk', () => installer.write(chunk)),
      finish: history =>
        this.#write<ReplicaImage>('finishSnapshot', () => {
          this.#disk.durable = snapshot.zxid
          return installer.finish(history)
        }),
      abort: () => installer.abort(),
    }
  }

  get znodeHistory(): ZnodeHistory | undefined {
    const history = this.#disk.store.znodeHistory
    return (
      history && {
        since: history.since,
        coverage: history.coverage,
        limits: history.limits,
        isForOthers: history.isForOthers,
        keepForOthers: history.keepForOthers,
        pieces: after => history.pieces(after),
        read: query => this.#readEach(() => history.read(query)),
      }
    )
  }

  logBytesSinceCheckpoint(): number {
    return this.#disk.store.logBytesSinceCheckpoint()
  }

  freeBytes(): Promise<number> {
    return this.#later('freeBytes', async () => this.#disk.freeBytes)
  }

  async close(): Promise<void> {
    if (this.#gone) return
    while (this.#inFlight.size > 0) await new Promise<void>(resolve => this.#idle.push(resolve))
    this.#gone = true
    await this.#disk.store.close()
  }

  /** Restarts the pending operations in their order. */
  hurry(): void {
    for (const { begin, cancel, happened } of this.#inFlight) {
      if (happened) continue
      cancel()
      begin()
    }
  }

  crash(): void {
    this.#gone = true
    const error = gone()
    for (const operation of this.#inFlight) {
      operation.cancel()
      if (operation.writes && !operation.happened) this.#interrupt(operation)
      operation.reject(error)
    }
    this.#inFlight.clear()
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

  /** Each batch of `source` takes one read of the disk. */
  async *#readEach<T>(source: () => AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
    for await (const batch of source()) {
      await this.#read('read', async () => undefined)
      yield batch
    }
  }

  #later<T>(what: string, perform: () => Promise<T>, performPart?: () => Promise<unknown>, writes = false): Promise<T> {
    if (this.#gone) return Promise.reject(new ZooKeeperError('CLOSED', 'the store is closed'))
    const { timeline, done } = this.#options
    return new Promise<T>((resolve, reject) => {
      // A paused process gets the result later.
      const enter = (settle: () => void): void =>
        this.#process.enter(() => {
          this.#inFlight.delete(operation)
          settle()
          this.#settled()
        })
      const work = (): void => {
        operation.happened = true
        if (writes && (this.#disk.failNext || this.#disk.full)) {
          this.#disk.failNext = false
          const failed = new ZooKeeperError('STORAGE_FAILED', `${what}: the disk does not write any more`)
          this.#failed = failed
          this.#interrupt(operation)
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
      const operation: Operation = { writes, perform, performPart, reject, begin, cancel, happened: false }
      begin()
      this.#inFlight.add(operation)
    })
  }

  /** Leaves all of a write on the disk, a part of it, or nothing. */
  #interrupt({ perform, performPart }: Operation): void {
    const left = [perform, performPart, undefined][this.#options.random.below(3)]
    left?.().catch(() => undefined)
  }

  #settled(): void {
    if (this.#inFlight.size > 0) return
    for (const resolve of this.#idle.splice(0)) resolve()
  }
}

function gone(): ZooKeeperError {
  return new ZooKeeperError('CLOSED', 'the process of this store is gone')
}
