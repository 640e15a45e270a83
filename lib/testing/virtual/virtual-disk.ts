/**
 * The disk of one machine: a memory store with faults. A process reaches it through virtual-storage.ts.
 * Damage is found at the next start, and repaired from the other members (D3).
 *
 * Tests of the core alone use test/simulation/world/disk/simulated-disk.ts.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import { storedVoterSets } from '../../model/messages/log-summary.ts'
import { ZERO, type Zxid } from '../../model/zxid.ts'
import { defined } from '../../platform/option-checks.ts'
import type { LogRetention } from '../../storage/log-retention.ts'
import { MemoryStorage, type MemoryStorageOptions } from '../../storage/memory/memory-storage.ts'
import type { DataLocation, NoteName, Recovered, Storage, StorageIdentity } from '../../storage/storage.ts'
import type { VirtualProcess } from './virtual-process.ts'
import { type OperationOptions, VirtualStorage } from './virtual-storage.ts'

interface HistoryOptions extends Pick<MemoryStorageOptions, 'historyKept'> {
  readonly keepsHistoryForOthers?: boolean | undefined
}

export interface DiskOptions extends LogRetention, OperationOptions, HistoryOptions {
  readonly ensemble: string
  readonly peer: PeerId
  /** The latency of an operation, drawn once for each. */
  readonly latencyMs: () => number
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
  location(process: VirtualProcess, volatile: boolean, history?: HistoryOptions): DataLocation {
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
          this.#store = newStore({ ...this.#options, ...defined(history ?? {}) }, incarnation)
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

function newIncarnation({ random }: DiskOptions): string {
  return Buffer.from(random.bytes(16)).toString('hex')
}

function newStore(options: DiskOptions, incarnation: string): MemoryStorage {
  const { ensemble, peer, logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax, historyKept } = options
  const retention = { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax, historyKept }
  const { keepsHistoryForOthers } = options
  return new MemoryStorage({ ensemble, peer, incarnation, keepsHistoryForOthers, ...defined(retention) })
}
