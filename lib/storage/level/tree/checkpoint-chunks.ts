/**
 * Encodes the changes of a checkpoint as snapshot chunks, and applies them. docs/internals/format.md "Checkpoints".
 * Znodes come in the order of their paths, then sessions. An empty value means "deleted".
 */
import {
  SnapshotChunkReader,
  SnapshotChunkWriter,
  type SnapshotEntryKind,
} from '../../../model/codec/snapshot-chunk.ts'
import { encodeSession, encodeZnode } from '../../../model/codec/tree-codec.ts'
import type { SessionId } from '../../../model/ids.ts'
import type { ReplicaChanges } from '../../../model/tree/replica-image.ts'
import type { Database, Operation } from '../leveldb/database.ts'
import { nodeKeyOf, sessionKey } from '../leveldb/keys.ts'
import type { TimeSlice } from '../leveldb/time-slice.ts'
import type { CheckpointRecord } from './checkpoint-record.ts'
import { isWorthPacking, LONE_BYTES, rangeAround, repacked } from './packs.ts'
import { encodeTreeEntry, type SingleNode } from './tree-entry.ts'

/** Limits of one slice, in entries and bytes of values, so that other work waits about 2 ms at most. */
export const SLICE_ENTRIES = 500
export const SLICE_BYTES = 256 * 1024
/** A chunk's first and last range may be partial. More sparse ranges than that mean that the changes are scattered. */
const SPARSE_RANGES_MAX = 2
const SORTED_AT_ONCE = 2048
const NOTHING = new Uint8Array(0)

export async function* chunksOfChanges(
  changes: ReplicaChanges,
  slice: TimeSlice,
): AsyncGenerator<Uint8Array, void, undefined> {
  const paths = await sorted([...changes.nodes.keys()], slice)
  const writer = new SnapshotChunkWriter()
  let entries = 0
  let bytes = 0
  let newest = 0
  const add = (kind: SnapshotEntryKind, key: string, value: Uint8Array) => {
    entries++
    newest = value.length
    bytes += newest
    return writer.add(kind, key, value)
  }
  function* encoded() {
    for (const path of paths) {
      const znode = changes.nodes.get(path)
      yield add('node', path, znode === undefined ? NOTHING : encodeZnode(znode))
    }
    for (const [id, session] of changes.sessions) {
      yield add('session', id, session === undefined ? NOTHING : encodeSession(session))
    }
  }
  for (const full of encoded()) {
    if (full !== undefined) {
      yield full
      slice.begin()
    }
    if (entries >= SLICE_ENTRIES || bytes >= SLICE_BYTES) {
      const chunk = writer.end()
      if (chunk !== undefined) yield chunk
      entries = 0
      bytes = 0
      await slice.next()
    } else if (slice.isOver(newest)) {
      await slice.next()
    }
  }
  const rest = writer.end()
  if (rest !== undefined) yield rest
}

/** A merge sort, since `sort` would hold the event loop for 100 ms with the paths of a large checkpoint. */
async function sorted(paths: string[], slice: TimeSlice): Promise<string[]> {
  if (paths.length <= SORTED_AT_ONCE) return paths.sort()
  const half = paths.length >> 1
  const left = await sorted(paths.slice(0, half), slice)
  const right = await sorted(paths.slice(half), slice)
  for (let l = 0, r = 0, at = 0; at < paths.length; at++) {
    const isLeft = r === right.length || (l < left.length && left[l]! < right[r]!)
    paths[at] = isLeft ? left[l++]! : right[r++]!
    if (slice.isOver(0)) await slice.next()
  }
  return paths
}

/**
 * Turns a chunk of a checkpoint into LevelDB operations on the tree's entries. Applying them is idempotent.
 * - Dense changes of a large checkpoint go straight into packs, so LevelDB writes one key for hundreds of znodes.
 * - All others become single znodes, which TreePacker may pack later.
 */
export class ChunkApplier {
  readonly operations: Operation[] = []
  /** Bytes of the single znodes that the operations write. */
  singleBytes = 0
  /** By how many bytes the packs grow. May be negative. */
  packedBytes = 0
  /** Whether the tree may have packs after the operations. */
  packed: boolean
  readonly #record: CheckpointRecord
  readonly #nodes: SingleNode[] = []

  /** Handles the sessions. `asSingles` or `intoPacks` then handles the znodes. Throws DATA_CORRUPT or DATA_TOO_NEW. */
  constructor(record: CheckpointRecord, chunk: Uint8Array) {
    this.#record = record
    this.packed = record.packed
    for (const reader = new SnapshotChunkReader(chunk); reader.next();) {
      if (reader.kind === 'node') this.#nodes.push({ path: reader.keyBytes(), value: reader.value() })
      else this.#session(reader.key() as SessionId, reader.value())
    }
  }

  asSingles(): this {
    this.#singly(this.#nodes)
    return this
  }

  async intoPacks(database: Database): Promise<this> {
    // Earlier releases wrote their journals in any order.
    let left = this.#nodes.sort((a, b) => Buffer.compare(a.path, b.path))
    for (let sparse = 0; left.length > 0 && sparse <= SPARSE_RANGES_MAX;) {
      const range = await rangeAround(database, this.#record, left[0]!.path)
      const { next } = range
      const end = next === undefined ? -1 : left.findIndex(({ path }) => Buffer.compare(path, next) >= 0)
      const changes = end < 0 ? left : left.slice(0, end)
      left = left.slice(changes.length)
      if (isWorthPacking(range, changes, LONE_BYTES)) {
        await this.#dropSingles(database, changes)
        const { operations, written, removed } = repacked(this.#record.generation, range, changes)
        this.operations.push(...operations)
        this.packedBytes += written - removed
        this.packed = true
      } else {
        this.#singly(changes)
        sparse++
      }
    }
    this.#singly(left)
    return this
  }

  /** An earlier state of these znodes would override the pack. */
  async #dropSingles(database: Database, changes: readonly SingleNode[]): Promise<void> {
    const keyOf = ({ path }: SingleNode) => nodeKeyOf(this.#record.generation, path)
    const range = { gte: keyOf(changes[0]!), lte: keyOf(changes.at(-1)!), limit: 1, fillCache: false }
    if ((await database.keys(range).all()).length === 0) return
    for (const node of changes) this.operations.push({ type: 'del', key: keyOf(node) })
  }

  #singly(nodes: readonly SingleNode[]): void {
    for (const { path, value } of nodes) {
      const key = nodeKeyOf(this.#record.generation, path)
      // A pack may contain the znode, so its deletion needs an entry.
      if (value.length === 0 && !this.packed) this.operations.push({ type: 'del', key })
      else {
        const entry = encodeTreeEntry('node', path.toString(), value)
        this.singleBytes += entry.length
        this.operations.push({ type: 'put', key, value: entry })
      }
    }
  }

  #session(id: SessionId, value: Uint8Array): void {
    const key = sessionKey(this.#record.generation, id)
    if (value.length === 0) this.operations.push({ type: 'del', key })
    else this.operations.push({ type: 'put', key, value: encodeTreeEntry('session', id, value) })
  }
}
