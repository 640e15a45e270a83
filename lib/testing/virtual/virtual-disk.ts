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
import { ZERO, type Zxid } from '../../model/zxid.js'
import type { Home } from '../../storage/home.js'
import type { LogRetention } from '../../storage/log-retention.js'
import { MemoryStorage } from '../../storage/memory/memory-storage.js'
import type { NoteName, Recovered, Storage, StorageIdentity } from '../../storage/storage.js'
import type { HistoryKept } from '../../storage/znode-history.js'
import type { SeededRandom } from '../seeded-random.js'
import type { Timeline } from './timeline.js'
import type { VirtualProcess } from './virtual-process.js'
import { VirtualStorage } from './virtual-storage.js'

export interface DiskOptions extends LogRetention {
  readonly ensemble: string
  readonly peer: PeerId
  readonly historyKept?: HistoryKept | undefined
  readonly timeline: Timeline
  readonly random: SeededRandom
  /** The duration of an operation, drawn anew for each. */
  readonly latencyMs: () => number
  /** Adds an operation to the trace. */
  readonly done: (what: string) => void
}

const PLENTY = 1024 * 1024 * 1024 * 1024
const DAMAGED = 'a record of the log is not what was written'

export class VirtualDisk {
  /** How many times slower than usual the disk is. */
  slowness = 1
  /** The next write fails. Its data is on the disk afterwards, or not, or in part. */
  failNext = false
  /** The next read fails: of history, of a snapshot, or at a start. */
  failRead = false
  /** Every write and every start fails until there is room. */
  full = false
  freeBytes = PLENTY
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

  /** Nothing acknowledged is missing, and the voter has a history or took part in the first start (Z29). */
  get whole(): boolean {
    return this.#damage === undefined && (this.epochs.current > 0 || this.epochs.electorates !== undefined)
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
    const recovered = await this.#store.open()
    this.#identity = recovered.identity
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
  home(process: VirtualProcess, volatile: boolean): Home {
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

  /** The process has ended. Pending operations happen or not. The disk can be opened again at once. */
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
  const { ensemble, peer } = options
  const retention = ['logBytesKept', 'logEntriesKept', 'logAgeMsKept', 'logPinnedBytesMax', 'historyKept'] as const
  const given = Object.fromEntries(
    retention.filter(name => options[name] !== undefined).map(name => [name, options[name]]),
  )
  return new MemoryStorage({ ensemble, peer, incarnation, ...given })
}
