/**
 * A store without a disk, for `:memory:` and tests. The contract is the same, but the data last as long as the object.
 * - After close(), the same object can be opened again and has everything that was written.
 * - The log's base ≤ checkpoint ≤ last entry. An installed snapshot is the base of an empty log.
 * - The znodes of the checkpoint share their memory with the replica (memory-znodes.ts).
 */

import { randomBytes } from 'node:crypto'
import type { SharedChanges } from '../../core/tree/shared-znodes.ts'
import { decodeRecord } from '../../model/codec/record.ts'
import { SnapshotChunkReader } from '../../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeStoredZnode, SharedParts } from '../../model/codec/tree-codec.ts'
import { pathState } from '../../model/crc32.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { PeerId, SessionId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { Epochs } from '../../model/messages/log-summary.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import { EMPTY_DIGEST } from '../../model/tree/digest.ts'
import type { ReplicaImage } from '../../model/tree/replica-image.ts'
import type { SessionRecord } from '../../model/tree/session-record.ts'
import { formatZxid, isAfter, isAtMost, ZERO, type Zxid } from '../../model/zxid.ts'
import {
  HistoryPins,
  type LogRetention,
  mayPurge,
  type ResolvedRetention,
  requireRetained,
  resolveRetention,
} from '../log-retention.ts'
import { HistoryRanges } from '../log-validator.ts'
import { chunksOfSorted } from '../snapshot-chunks.ts'
import {
  type NoteName,
  type Recovered,
  requireChained,
  requireNotBeforeCheckpoint,
  requireRising,
  type SnapshotHeader,
  type SnapshotInstaller,
  type SnapshotReader,
  type Storage,
  type StorageIdentity,
} from '../storage.ts'
import { type HistoryKept, historyLimits } from '../znode-history.ts'
import { MemoryZnodeHistory } from './memory-history.ts'
import { MemoryLog } from './memory-log.ts'
import { LoadedZnodes, MemoryZnodes } from './memory-znodes.ts'

const BATCH_BYTES = 256 * 1024
const BATCH_ENTRIES = 1000

export interface MemoryStorageOptions extends LogRetention {
  readonly ensemble: string
  readonly peer: PeerId
  /** 32 hexadecimal digits; default: 16 random bytes. */
  readonly incarnation?: string
  /** Keeps the znode history. @default none */
  readonly historyKept?: HistoryKept | undefined
  /** @internal Its history has `keepForOthers`. */
  readonly keepsHistoryForOthers?: boolean | undefined
}

interface Tree extends SnapshotHeader {
  readonly nodes: MemoryZnodes
  readonly sessions: Map<SessionId, SessionRecord>
}

/** @example const storage = new MemoryStorage({ ensemble: 'demo', peer: 1 as PeerId }) */
export class MemoryStorage implements Storage {
  readonly #identity: StorageIdentity
  readonly #retention: ResolvedRetention
  readonly #pins = new HistoryPins()
  readonly #notes = new Map<NoteName, string>()
  readonly znodeHistory: MemoryZnodeHistory | undefined
  #open = false
  #epochs: Epochs = { accepted: 0, current: 0 }
  #tree: Tree = { zxid: ZERO, time: 0, digest: EMPTY_DIGEST, nodes: new MemoryZnodes(), sessions: new Map() }
  /** The znodes of an installed snapshot, until the next checkpoint. After a restore, `open` need not copy them. */
  #installed: LoadedZnodes | undefined
  #log = new MemoryLog(ZERO)
  #committed: Zxid | undefined
  #bytesSinceCheckpoint = 0
  #installing = false

  constructor(options: MemoryStorageOptions) {
    const { ensemble, peer, incarnation, historyKept, keepsHistoryForOthers, ...retention } = options
    this.#identity = { ensemble, peer, incarnation: incarnation ?? randomBytes(16).toString('hex') }
    this.#retention = resolveRetention(retention)
    if (historyKept || keepsHistoryForOthers)
      this.znodeHistory = new MemoryZnodeHistory(historyKept && historyLimits(historyKept), keepsHistoryForOthers)
  }

  async open(): Promise<Recovered> {
    if (this.#open) throw new ZooKeeperError('DATA_DIR_LOCKED', 'this memory store is open already')
    this.#open = true
    this.#installing = false
    const ranges = new HistoryRanges(this.#log.base)
    for (const { zxid } of this.#log.after(this.#log.base)) ranges.add(zxid)
    const nodes = this.#installed?.isAdopted === false ? this.#installed : this.#tree.nodes.copy()
    this.#installed = undefined
    this.#tree = { ...this.#tree, nodes: nodes.checkpoint() }
    return {
      identity: this.#identity,
      epochs: this.#epochs,
      image: imageOf(this.#tree, nodes),
      suffix: Array.from(this.#log.after(this.#tree.zxid), ({ record }) => decodeRecord(record)),
      committed: this.#committed,
      history: ranges.summary(),
    }
  }

  async append(proposals: readonly Proposal[]): Promise<void> {
    this.#requireOpen()
    requireChained(this.#log.last, proposals)
    for (const proposal of proposals) this.#bytesSinceCheckpoint += this.#log.append(proposal)
  }

  async truncate(after: Zxid): Promise<void> {
    this.#requireOpen()
    requireNotBeforeCheckpoint(this.#tree.zxid, after)
    invariant(this.#log.has(after), `${formatZxid(after)} is not in the log`)
    this.#log.truncate(after)
  }

  markCommitted(zxid: Zxid): void {
    if (this.#open) this.#committed = zxid
  }

  async saveEpochs(epochs: Epochs): Promise<void> {
    this.#requireOpen()
    requireRising(this.#epochs, epochs)
    this.#epochs = epochs
  }

  async readNote(name: NoteName): Promise<string | undefined> {
    return this.#notes.get(name)
  }

  async saveNote(name: NoteName, text: string): Promise<void> {
    this.#notes.set(name, text)
  }

  /** `logBytesKept` lowers the option of that name for this checkpoint. */
  async checkpoint(changes: SharedChanges & Pick<LogRetention, 'logBytesKept'>): Promise<{ readonly base: Zxid }> {
    this.#requireOpen()
    // These changes belong to the tree before an installed snapshot.
    if (isAfter(this.#tree.zxid, changes.zxid)) return { base: this.#log.base }
    invariant(
      isAtMost(changes.zxid, this.#log.last),
      `Z30: checkpoint at ${formatZxid(changes.zxid)} is ahead of the log`,
    )
    const { zxid, time, digest, replaced = [] } = changes
    this.znodeHistory?.add(replaced, time)
    const { nodes, sessions } = this.#tree
    applyChanges(sessions, changes.sessions)
    this.#tree = { zxid, time, digest, nodes: nodes.after(changes), sessions }
    this.#installed = undefined
    this.#bytesSinceCheckpoint = 0
    this.#purge(changes.logBytesKept)
    return { base: this.#log.base }
  }

  async *readHistory(after: Zxid): AsyncIterable<readonly Proposal[]> {
    this.#requireOpen()
    const pin = this.#pins.pin(after)
    try {
      for (;;) {
        const last = pin.at
        requireRetained(this.#log.base, last)
        if (!this.#log.has(last)) {
          if (isAfter(last, this.#log.last)) return
          throw new ZooKeeperError('HISTORY_CONFLICT', `${formatZxid(last)} is not in this log`)
        }
        const batch: Proposal[] = []
        let bytes = 0
        for (const { record } of this.#log.after(last)) {
          bytes += record.length
          if (batch.length === BATCH_ENTRIES || (bytes > BATCH_BYTES && batch.length > 0)) break
          batch.push(decodeRecord(record))
        }
        if (batch.length === 0) return
        yield batch
        pin.at = batch.at(-1)!.zxid
        this.#requireOpen()
      }
    } finally {
      this.#pins.release(pin)
    }
  }

  async readSnapshot(): Promise<SnapshotReader> {
    this.#requireOpen()
    const { zxid, time, digest, nodes, sessions } = this.#tree
    const frozenSessions = [...sessions.values()]
    const chunks = { [Symbol.asyncIterator]: () => chunksOfSorted(nodes, frozenSessions) }
    return { zxid, time, digest, chunks, close: async () => {} }
  }

  async installSnapshot({ zxid, time, digest }: SnapshotHeader): Promise<SnapshotInstaller> {
    this.#requireOpen()
    invariant(!this.#installing, 'a snapshot is being installed already')
    this.#installing = true
    const nodes = new LoadedZnodes()
    const sessions = new Map<SessionId, SessionRecord>()
    const shared = new SharedParts()
    return {
      write: async chunk => {
        this.#requireOpen()
        for (const entry = new SnapshotChunkReader(chunk); entry.next();) {
          const key = entry.key()
          if (entry.kind === 'session') sessions.set(key as SessionId, decodeSession(entry.value()))
          else nodes.add(key, decodeStoredZnode(entry.frame, entry.valueStart, entry.valueEnd, pathState(key), shared))
        }
      },
      finish: async history => {
        this.#requireOpen()
        this.#installing = false
        this.#tree = { zxid, time, digest, nodes: nodes.checkpoint(), sessions }
        this.#installed = nodes
        this.#log = new MemoryLog(zxid)
        this.#bytesSinceCheckpoint = 0
        this.znodeHistory?.restart(this.#tree, history)
        return imageOf(this.#tree, nodes)
      },
      abort: async () => {
        this.#installing = false
      },
    }
  }

  logBytesSinceCheckpoint(): number {
    return this.#bytesSinceCheckpoint
  }

  async close(): Promise<void> {
    this.#open = false
  }

  #purge(bytesMax = Number.POSITIVE_INFINITY): void {
    const retention = { ...this.#retention, logBytesKept: Math.min(bytesMax, this.#retention.logBytesKept) }
    const { zxid: checkpoint, time: now } = this.#tree
    const kept = this.#log.size
    const leaveOut = (record: Uint8Array): void => {
      kept.bytes -= record.length
      kept.entries--
    }
    for (const { record } of this.#log.after(checkpoint)) leaveOut(record)
    this.#log.purge(({ zxid: last, time, record }) => {
      if (isAfter(last, checkpoint) || !mayPurge({ last, time }, kept, now, retention, this.#pins)) return false
      leaveOut(record)
      return true
    })
  }

  #requireOpen(): void {
    if (!this.#open) throw new ZooKeeperError('CLOSED', 'the store is closed')
  }
}

function imageOf({ zxid, time, digest, sessions }: Tree, nodes: LoadedZnodes): ReplicaImage {
  return { zxid, time, digest, nodes, sessions: [...sessions.values()] }
}

function applyChanges<K, V>(to: Map<K, V>, changes: ReadonlyMap<K, V | undefined>): void {
  for (const [key, value] of changes) {
    if (value === undefined) to.delete(key)
    else to.set(key, value)
  }
}
