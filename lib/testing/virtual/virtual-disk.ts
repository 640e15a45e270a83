/**
 * The disk of one machine: a memory store whose operations take time, may fail, and are interrupted by a crash.
 *
 * - What a resolved promise reported as written is durable.
 * - After a crash, each pending operation has happened or not, at random. An append may have happened in part.
 * - After an error the content is unknown. The disk refuses writes until it is opened again (D2, D4).
 * - Damage is found at the next start, and repaired from the other members (D3).
 *
 * Tests of the core alone use test/simulation/world/disk/simulated-disk.ts.
 */

import { ZooKeeperError } from '../../model/errors.js'
import type { PeerId } from '../../model/ids.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import { storedVoterSets } from '../../model/messages/log-summary.js'
import type { Proposal } from '../../model/messages/txn.js'
import type { ReplicaChanges, ReplicaImage } from '../../model/tree/replica-image.js'
import { ZERO, type Zxid } from '../../model/zxid.js'
import { defined } from '../../platform/option-checks.js'
import type { LogRetention } from '../../storage/log-retention.js'
import { MemoryStorage } from '../../storage/memory/memory-storage.js'
import type {
  DataLocation,
  NoteName,
  Recovered,
  SnapshotHeader,
  SnapshotInstaller,
  SnapshotReader,
  Storage,
  StorageIdentity,
} from '../../storage/storage.js'
import type { HistoryKept, ZnodeHistory } from '../../storage/znode-history.js'
import type { SeededRandom } from '../seeded-random.js'
import type { Timeline } from './timeline.js'
import type { VirtualProcess } from './virtual-process.js'

export interface DiskOptions extends LogRetention {
  readonly ensemble: string
  readonly peer: PeerId
  readonly historyKept?: HistoryKept | undefined
  readonly timeline: Timeline
  readonly random: SeededRandom
  /** The latency of an operation, drawn once for each. */
  readonly latencyMs: () => number
  /** Adds an operation to the trace. */
  readonly done: (what: string) => void
}

const FREE_BYTES = 1024 * 1024 * 1024 * 1024
const DAMAGED = 'a record of the log is not what was written'

export class VirtualDisk {
  /** How many times slower than usual the disk is. */
  slowness = 1
  /** The next write fails. Its data is on the disk afterwards, or not, or in part. */
  failNext = false
  /** The next read fails: of the log, of a snapshot, or at a start. */
  failRead = false
  /** Every write and every start fails until there is room. */
  full = false
  freeBytes = FREE_BYTES
  /** The zxid of the last durable entry. */
  durable: Zxid = ZERO
  epochs: Epochs = { accepted: 0, current: 0 }
  readonly notes = new Map<NoteName, string>()
  #options: DiskOptions
  /** Undefined until the store has been opened. */
  #identity: StorageIdentity | undefined
  #incarnation: string
  #store: MemoryStorage
  #handle: VirtualStorage | undefined
  #stuckUntil = 0
  #damage: 'unseen' | 'being repaired' | undefined

  constructor(options: DiskOptions) {
    this.#options = options
    this.#incarnation = newIncarnation(options)
    this.#store = newStore(options, this.#incarnation)
  }

  /** Nothing acknowledged is missing, and the voter has synced with a leader or took part in the bootstrap (Z29). */
  get whole(): boolean {
    return this.#damage === undefined && (this.epochs.current > 0 || storedVoterSets(this.epochs) !== undefined)
  }

  /** Damages the data. The next `open` finds it. Do not call it while a process runs. */
  corrupt(): void {
    this.#damage = 'unseen'
  }

  /** Replaces the disk by a new, empty one. Do not call it while a process runs. */
  wipe(): void {
    this.#damage = undefined
    this.epochs = { accepted: 0, current: 0 }
    this.durable = ZERO
    this.notes.clear()
    this.#identity = undefined
    this.#incarnation = newIncarnation(this.#options)
    this.#store = newStore(this.#options, this.#incarnation)
  }

  /** No new operation completes before `ms` from now. */
  stall(ms: number): void {
    this.#stuckUntil = this.#options.timeline.now() + ms
  }

  /** Restores the usual speed, also for pending operations. */
  release(): void {
    this.slowness = 1
    this.#stuckUntil = 0
    this.#handle?.hurry()
  }

  latencyMs(): number {
    const { latencyMs, timeline } = this.#options
    return Math.max(latencyMs() * this.slowness, this.#stuckUntil - timeline.now())
  }

  async open(): Promise<Recovered> {
    // A disk has one process at a time, and cannot be copied.
    const lockId = Buffer.from(this.#incarnation, 'hex').subarray(0, 8)
    const stored = await this.#store.open()
    this.#identity = { ...stored.identity, peer: this.#options.peer }
    const recovered = { ...stored, identity: this.#identity, lockId }
    this.epochs = recovered.epochs
    if (this.#damage === 'unseen') {
      await this.#store.close()
      throw new ZooKeeperError('DATA_CORRUPT', DAMAGED)
    }
    this.durable = recovered.suffix.at(-1)?.zxid ?? recovered.image.zxid
    return this.#damage === undefined ? recovered : { ...recovered, damage: { reason: DAMAGED } }
  }

  /** Starts with an empty store that has only the epochs. */
  async beginRepair(): Promise<Recovered> {
    this.#damage = 'being repaired'
    this.#store = newStore(this.#options, this.#incarnation)
    await this.#store.open()
    const { accepted, current } = this.epochs
    await this.#store.saveEpochs({ accepted, current })
    await this.#store.close()
    return this.open()
  }

  endRepair(): void {
    this.#damage = undefined
  }

  get store(): MemoryStorage {
    return this.#store
  }

  /** The storage of one process. */
  storage(process: VirtualProcess): Storage {
    this.#handle = new VirtualStorage(this, process, this.#options)
    return this.#handle
  }

  /** The disk for a process that has no id yet. A `volatile` one begins empty. */
  location(process: VirtualProcess, volatile: boolean): DataLocation {
    if (volatile) this.wipe()
    const requireAlive = (): void => {
      if (!process.alive) throw new ZooKeeperError('CLOSED', 'the process has ended')
    }
    return {
      volatile,
      take: async () => this.#identity,
      release: async () => undefined,
      readNote: async name => this.notes.get(name),
      saveNote: async (name, text) => {
        requireAlive()
        await this.storage(process).saveNote!(name, text)
      },
      setAside: async () => {
        requireAlive()
        this.wipe()
      },
      renumber: async peer => {
        requireAlive()
        this.#options = { ...this.#options, peer }
        this.#identity &&= { ...this.#identity, peer }
      },
      storage: (peer, incarnation = this.#incarnation) => {
        requireAlive()
        if (this.#identity === undefined) {
          this.#options = { ...this.#options, peer }
          this.#incarnation = incarnation
          this.#store = newStore(this.#options, incarnation)
        }
        return this.storage(process)
      },
    }
  }

  /** The process has ended. Each pending operation may or may not take effect. The disk can be reopened at once. */
  crash(): void {
    this.#handle?.crash()
    this.#handle = undefined
    void this.#store.close()
  }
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

/** The Storage of one process over its machine's disk. A paused process gets no results; a dead one changes nothing. */
export class VirtualStorage implements Storage {
  readonly #disk: VirtualDisk
  readonly #process: VirtualProcess
  readonly #options: DiskOptions
  readonly #inFlight = new Set<Operation>()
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
    return history && { since: history.since, read: query => this.#readEach(() => history.read(query)) }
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
    const { random } = this.#options
    const error = gone()
    for (const { writes, perform, performPart, reject, cancel, happened } of this.#inFlight) {
      cancel()
      const left = happened || !writes ? 2 : random.below(3)
      if (left === 0) perform().catch(() => undefined)
      else if (left === 1) performPart?.().catch(() => undefined)
      reject(error)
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
    const { timeline, random, done } = this.#options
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
      const operation: Operation = { writes, perform, performPart, reject, begin, cancel, happened: false }
      begin()
      this.#inFlight.add(operation)
    })
  }

  #settled(): void {
    if (this.#inFlight.size > 0) return
    for (const resolve of this.#idle.splice(0)) resolve()
  }
}

function gone(): ZooKeeperError {
  return new ZooKeeperError('CLOSED', 'the process of this store is gone')
}

function newIncarnation({ random }: DiskOptions): string {
  return Buffer.from(random.bytes(16)).toString('hex')
}

function newStore(options: DiskOptions, incarnation: string): MemoryStorage {
  const { ensemble, peer, logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax, historyKept } = options
  const retention = { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax, historyKept }
  return new MemoryStorage({ ensemble, peer, incarnation, ...defined(retention) })
}
