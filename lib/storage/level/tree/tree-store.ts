/**
 * The tree as of the last checkpoint, in the database tree/: an entry per znode and session, and a checkpoint record.
 * - The record names a generation. Its entries, with its journal on top, are the whole tree at the record's zxid (Z27).
 * - A received snapshot is written as the next generation. The record makes it valid (D6).
 * - The cost of `write` is proportional to the change, not to the tree.
 * - Every write is synced before the next step that relies on it (database.ts says why).
 * - level-storage.ts serializes the calls. A reader keeps the state at which it began.
 */

import { asBuffer } from '../../../model/codec/cbor-reader.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import type { ReplicaChanges, ReplicaImage } from '../../../model/tree/replica-image.ts'
import type { SnapshotHeader } from '../../storage.ts'
import { LOW_DISK_SHARE, type SizedRange } from '../leveldb/compactor.ts'
import { clearSlowly, type Database, dataLost, type Operation, putSynced, writeBatch } from '../leveldb/database.ts'
import {
  CHECKPOINT_KEY,
  journalKey,
  journalRange,
  type KeyRange,
  nodesOf,
  packsOf,
  sessionsOf,
  treeOutside,
} from '../leveldb/keys.ts'
import { FrozenRange } from '../leveldb/sliced-reads.ts'
import { type Now, TimeSlice } from '../leveldb/time-slice.ts'
import { ChunkApplier, chunksOfChanges, SLICE_BYTES, SLICE_ENTRIES } from './checkpoint-chunks.ts'
import { type CheckpointRecord, checkpointOperation, decodeCheckpoint } from './checkpoint-record.ts'
import { TreePacker } from './packs.ts'
import { ReceivedTree } from './received-tree.ts'
import { type LoadedTree, loadTree, snapshotChunks } from './tree-reader.ts'

const PACK_FROM_BYTES = 8 * 1024 * 1024
/** Packing also starts when the packs exceed the live tree by `packBytes`, and by this share of it. */
const OUTDATED_SHARE = 1 / 4
/** Under full load, checkpoints and packing alternate. With one step at a time, packing would fall behind. */
const PACK_STEPS_AT_ONCE = 32
/** The share of `packBytes` that one sync of a received snapshot takes: 1 MiB by default. */
const RECEIVED_AT_ONCE = 1 / 8

interface TreeStoreOptions {
  readonly packBytes?: number | undefined
  readonly now?: Now | undefined
}

/** Uncompressed sizes of one generation, in bytes. */
interface TreeSizes {
  /** An upper limit for the znodes that are in no pack. */
  single: number
  packed: number
  /** An estimate for the znodes that exist. */
  live: number
  /** By how much `packed` exceeded `live` after the last packing. That does not count towards the next one. */
  excess: number
}

export class TreeStore {
  /** A closed reader may have kept tables that a compaction has replaced. The cleaner resets it. */
  hasUnusedFiles = false
  readonly #database: Database
  readonly #packBytes: number
  readonly #now: Now
  #checkpoint: CheckpointRecord
  #sizes: TreeSizes = { single: 0, packed: 0, live: 0, excess: 0 }
  #receivedSizes = this.#sizes
  readonly #readers = new Set<object>()
  /** Operations of a snapshot that are not written yet, and their bytes. */
  readonly #received: Operation[] = []
  #receivedBytes = 0
  /** So many bytes of single znodes start the next packing. */
  #packFrom: number

  private constructor(database: Database, checkpoint: CheckpointRecord, packBytes: number, now: Now) {
    this.#database = database
    this.#checkpoint = checkpoint
    this.#now = now
    this.#packBytes = packBytes
    this.#packFrom = packBytes
  }

  /** Packing starts at `packBytes` of single znodes. Without a clock, only entries and bytes limit a slice. */
  static async open(
    database: Database,
    { packBytes = PACK_FROM_BYTES, now = () => 0 }: TreeStoreOptions = {},
  ): Promise<TreeStore> {
    return withAdvice(database, async () => {
      const found = decodeCheckpoint(await database.get(CHECKPOINT_KEY), `${database.location}: the checkpoint record`)
      const store = new TreeStore(database, found, packBytes, now)
      await store.#applyJournal()
      // Clears what an interrupted checkpoint has left.
      await clearSlowly(database, [journalRange], () => false)
      return store
    })
  }

  get checkpoint(): CheckpointRecord {
    return this.#checkpoint
  }

  get liveBytes(): number {
    return this.#sizes.live
  }

  /** Whether a result of `freeze` is still open. */
  get hasReaders(): boolean {
    return this.#readers.size > 0
  }

  get #tables(): string {
    return this.#database.status === 'open' ? this.#database.getProperty('leveldb.sstables') : ''
  }

  /** The whole tree, every checksum verified. */
  async load(): Promise<ReplicaImage> {
    const { generation, packed, zxid, time, digest } = this.#checkpoint
    return withAdvice(this.#database, async () => {
      const { nodes, sessions, singleBytes } = await loadTree(this.#database, generation, packed, this.#now)
      this.#sizes = sizesOf({ nodes, singleBytes })
      return { zxid, time, digest, nodes, sessions }
    })
  }

  /**
   * Writes a checkpoint. A small one is a single atomic batch. A larger one goes through the journal:
   * - It writes the changes to the journal in chunks, the last one together with the record. That makes them valid.
   * - It then applies them to the entries. That is idempotent, and the next open finishes it after a crash.
   */
  async write(changes: ReplicaChanges): Promise<void> {
    await this.#write(changes)
    this.#sizes.live = changes.treeBytes ?? this.#sizes.packed + this.#sizes.single
  }

  async #write(changes: ReplicaChanges): Promise<void> {
    const { generation, chainBase, number: before, packed } = this.#checkpoint
    const number = before + 1
    const { zxid, time, digest } = changes
    const next = { generation, chainBase, number, journalChunks: 0, zxid, time, digest, packed }

    let journalChunks = 0
    let last: Uint8Array | undefined
    for await (const chunk of chunksOfChanges(changes, new TimeSlice(this.#now))) {
      if (last !== undefined) await putSynced(this.#database, journalKey(number, journalChunks++), asBuffer(last))
      last = chunk
    }
    if (journalChunks === 0) {
      const applied = last && new ChunkApplier(next, last).asSingles()
      await writeBatch(this.#database, [...(applied?.operations ?? []), checkpointOperation(next)])
      this.#checkpoint = next
      this.#sizes.single += applied?.singleBytes ?? 0
      return
    }
    const visible = { ...next, journalChunks: journalChunks + 1 }
    const operations: Operation[] = [
      { type: 'put', key: journalKey(number, journalChunks), value: asBuffer(last!) },
      checkpointOperation(visible),
    ]
    await writeBatch(this.#database, operations)
    this.#checkpoint = visible
    await this.#applyJournal()
  }

  /** The last checkpoint as snapshot chunks. Later writes do not change them. */
  freeze(): { readonly header: SnapshotHeader; readonly chunks: AsyncIterable<Uint8Array>; close(): Promise<void> } {
    const { generation, zxid, time, digest } = this.#checkpoint
    const frozen = (range: KeyRange) => new FrozenRange(this.#database, range)
    const tree = {
      nodes: frozen(nodesOf(generation)),
      packs: frozen(packsOf(generation)),
      sessions: frozen(sessionsOf(generation)),
    }
    const chunks = { [Symbol.asyncIterator]: () => inSlices(snapshotChunks(tree), new TimeSlice(this.#now)) }
    const tables = this.#tables
    this.#readers.add(tree)
    const close = async (): Promise<void> => {
      await Promise.all(Object.values(tree).map(range => range.close())).finally(() => this.#readers.delete(tree))
      this.hasUnusedFiles ||= this.#tables !== tables
    }
    return { header: { zxid, time, digest }, chunks, close }
  }

  /** Receives a snapshot into the next generation. */
  receive(): ReceivedTree {
    // Drop what an aborted snapshot has left.
    this.#takeReceived()
    return new ReceivedTree(this.#database, this.#checkpoint.generation + 1, this.#now)
  }

  /** Gathers the operations of several chunks for one sync. `loadReceived` writes the rest. */
  async writeReceived(operations: readonly Operation[]): Promise<void> {
    for (const operation of operations) {
      this.#received.push(operation)
      if (operation.type === 'put') this.#receivedBytes += operation.value.length
      const isFull = this.#receivedBytes >= this.#packBytes * RECEIVED_AT_ONCE
      if (isFull || this.#received.length >= SLICE_ENTRIES) await this.#syncReceived()
    }
  }

  async #syncReceived(): Promise<void> {
    const operations = this.#takeReceived()
    if (operations.length > 0) await writeBatch(this.#database, operations)
  }

  #takeReceived(): readonly Operation[] {
    this.#receivedBytes = 0
    return this.#received.splice(0)
  }

  /** Reads back and verifies the received tree, before it becomes valid. */
  async loadReceived({ zxid, time, digest }: SnapshotHeader, received: ReceivedTree): Promise<ReplicaImage> {
    await this.#syncReceived()
    return withAdvice(this.#database, async () => {
      const { nodes, sessions, singleBytes } = await received.readBack()
      this.#receivedSizes = sizesOf({ nodes, singleBytes })
      return { zxid, time, digest, nodes, sessions }
    })
  }

  /** Makes the received tree valid. The log of the previous generation becomes stale. */
  async switchOver({ zxid, time, digest }: SnapshotHeader, { packed }: ReceivedTree): Promise<void> {
    const [generation, number] = [this.#checkpoint.generation + 1, this.#checkpoint.number + 1]
    const next = { generation, chainBase: zxid, number, journalChunks: 0, zxid, time, digest, packed }
    await writeBatch(this.#database, [checkpointOperation(next)])
    this.#checkpoint = next
    this.#sizes = this.#receivedSizes
  }

  /**
   * Packs the changed znodes if there are enough, or if the packs are much larger than the live tree.
   * `exclusively` runs some steps while no other call on the tree is running.
   * Resolves with false if it was stopped, or has written `bytesMax`, before its end.
   */
  async pack(
    exclusively: (step: () => Promise<void>) => Promise<void>,
    stopped: () => boolean,
    { bytesMax = Number.POSITIVE_INFINITY, isLow = false } = {},
  ): Promise<boolean> {
    const sizes = this.#sizes
    const { single, packed, live } = sizes
    sizes.excess = Math.min(sizes.excess, Math.max(0, packed - live))
    const outdatedMax = Math.max(this.#packBytes, live * OUTDATED_SHARE) * (isLow ? LOW_DISK_SHARE : 1)
    if (single < this.#packFrom && packed - live - sizes.excess < outdatedMax) return true
    const packer = new TreePacker(this.#database, this.#checkpoint.generation, this.#packBytes)
    let continues = !stopped()
    while (continues) {
      await exclusively(async () => {
        for (let steps = 0; continues && steps < PACK_STEPS_AT_ONCE; steps++) {
          this.#checkpoint = await packer.step(this.#checkpoint)
          continues = !packer.done && !stopped() && packer.writtenBytes < bytesMax
        }
      })
    }
    const growth = packer.writtenBytes - packer.removedBytes
    sizes.packed += growth
    if (!packer.done) return false
    sizes.single += packer.leftBytes - single
    // A checkpoint during this run may have deleted znodes behind the packer. They must count towards the next run.
    sizes.excess = Math.max(0, packed + growth - Math.max(live, sizes.live))
    this.#packFrom = Math.max(this.#packBytes, 2 * packer.leftBytes)
    return true
  }

  /** All keys that come and go. The ranges that are cheap to compact come first. */
  sizedRanges(): readonly SizedRange[] {
    const { generation } = this.#checkpoint
    const { single, packed, live } = this.#sizes
    return [
      ...[journalRange, ...this.staleRanges(), sessionsOf(generation)],
      { ...nodesOf(generation), liveBytes: Math.min(single, live) },
      { ...packsOf(generation), liveBytes: packed },
    ]
  }

  /** Stale keys, to be cleared before the next snapshot is received: replaced trees and aborted snapshots. */
  staleRanges(): readonly KeyRange[] {
    return treeOutside(this.#checkpoint.generation)
  }

  async #applyJournal(): Promise<void> {
    const { number, journalChunks } = this.#checkpoint
    if (journalChunks === 0) return
    const done: Operation[] = []
    for (let chunk = 0; chunk < journalChunks; chunk++) {
      const key = journalKey(number, chunk)
      const changes = await this.#database.get(key)
      if (changes === undefined)
        throw new ZooKeeperError('DATA_CORRUPT', `chunk ${chunk} of checkpoint ${number} is missing`)
      await this.#applyChunk(changes)
      done.push({ type: 'del', key })
    }
    const applied = { ...this.#checkpoint, journalChunks: 0 }
    await writeBatch(this.#database, [...done, checkpointOperation(applied)])
    this.#checkpoint = applied
  }

  async #applyChunk(chunk: Uint8Array): Promise<void> {
    const before = this.#checkpoint
    const applier = new ChunkApplier(before, chunk)
    const isLarge = before.journalChunks * SLICE_BYTES >= this.#packBytes / 2
    const { operations, packed } = isLarge ? await applier.intoPacks(this.#database) : applier.asSingles()
    const record = { ...before, packed }
    if (packed !== before.packed) operations.push(checkpointOperation(record))
    await writeBatch(this.#database, operations)
    this.#checkpoint = record
    this.#sizes.single += applier.singleBytes
    this.#sizes.packed += applier.packedBytes
  }
}

function sizesOf({ nodes, singleBytes }: Omit<LoadedTree, 'sessions'>): TreeSizes {
  return { single: singleBytes, packed: nodes.packedBytes, live: nodes.treeBytes, excess: 0 }
}

/** One read of LevelDB brings many chunks. Without a pause, their consumer would work on all of them in one turn. */
async function* inSlices(chunks: AsyncIterable<Uint8Array>, slice: TimeSlice): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of chunks) {
    if (slice.isOver(chunk.length)) await slice.next()
    yield chunk
  }
}

function withAdvice<T>(database: Database, work: () => Promise<T>): Promise<T> {
  return work().catch(cause => {
    if (!hasCode(cause, 'DATA_CORRUPT')) throw cause
    throw dataLost(`${database.location} is damaged: ${reasonIn(cause)}`, cause)
  })
}
