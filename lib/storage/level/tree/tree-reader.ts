/**
 * Reads the tree of one generation: packs of many znodes, and single znodes, which override the packs.
 * `loadTree` reads it whole for the replica. `snapshotChunks` sends it as chunks, and reuses packs without changes.
 * - Every byte's checksum has been verified before it is handed out (D9).
 * - Paths in chunks ascend, and none occurs twice.
 * docs/internals/format.md "Tree store".
 */
import { IndexedZnodes } from '../../../core/tree/tree-contents.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../../model/codec/snapshot-chunk.ts'
import { decodeSession, decodeStoredZnode, SharedParts } from '../../../model/codec/tree-codec.ts'
import { pathState } from '../../../model/crc32.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { treeBytesOf } from '../../../model/tree/replica-image.ts'
import type { SessionRecord } from '../../../model/tree/session-record.ts'
import type { ZnodeSource } from '../../../model/tree/znode-data.ts'
import { viewOf } from '../leveldb/crc32c.ts'
import type { Database } from '../leveldb/database.ts'
import { nodesOf, packsOf, pathInKey, sessionsOf } from '../leveldb/keys.ts'
import { entriesOf, type FrozenRange, valuesOf } from '../leveldb/sliced-reads.ts'
import { type Now, TimeSlice } from '../leveldb/time-slice.ts'
import {
  decodeTreeEntry,
  keyOfTreeEntry,
  requireIntactValue,
  type SingleNode,
  singleNode,
  valueOfTreeEntry,
} from './tree-entry.ts'

export interface LoadedTree {
  readonly nodes: ZnodeLoader
  readonly sessions: readonly SessionRecord[]
  /** Bytes of the znodes that are in no pack. */
  readonly singleBytes: number
}

export async function loadTree(database: Database, generation: number, packed: boolean, now: Now): Promise<LoadedTree> {
  const nodes = new ZnodeLoader()
  const timeSlice = new TimeSlice(now)
  let singleBytes = 0
  for await (const slice of valuesOf(database, nodesOf(generation))) {
    for (const entry of slice) {
      const valueAt = valueOfTreeEntry('node', entry)
      const path = keyOfTreeEntry(entry, valueAt)
      singleBytes += entry.length
      if (entry.length === valueAt) nodes.addDeleted(path)
      else nodes.addSingle(path, entry, valueAt)
      if (timeSlice.isOver(entry.length)) await timeSlice.next()
    }
    timeSlice.begin()
  }
  if (packed) await loadPacks(database, generation, nodes, timeSlice)
  nodes.end()
  return { nodes, sessions: await loadSessions(database, generation), singleBytes }
}

async function loadPacks(
  database: Database,
  generation: number,
  nodes: ZnodeLoader,
  timeSlice: TimeSlice,
): Promise<void> {
  for await (const slice of entriesOf(database, packsOf(generation))) {
    for (const [key, value] of slice) {
      const reader = new SnapshotChunkReader(value)
      let first = true
      while (reader.next()) {
        if (first && !pathInKey(key).equals(reader.keyBytes()))
          throw new ZooKeeperError('DATA_CORRUPT', 'a pack of the tree is stored under the wrong key')
        first = false
        nodes.addPacked(reader.key(), reader)
        if (timeSlice.isOver(reader.valueEnd - reader.valueStart)) await timeSlice.next()
      }
    }
  }
}

export async function loadSessions(database: Database, generation: number): Promise<SessionRecord[]> {
  const sessions: SessionRecord[] = []
  for await (const slice of valuesOf(database, sessionsOf(generation))) {
    for (const entry of slice) sessions.push(decodeSession(decodeTreeEntry('session', entry).value))
  }
  return sessions
}

export type FrozenTree = Readonly<Record<'nodes' | 'packs' | 'sessions', FrozenRange>>

/** The tree in key order: znodes by the bytes of their paths, then sessions. */
export async function* snapshotChunks(tree: FrozenTree): AsyncGenerator<Uint8Array, void, undefined> {
  const writer = new SnapshotChunkWriter()
  const add = ({ path, value }: SingleNode) => (value.length === 0 ? undefined : writer.addBytes('node', path, value))
  const singles = new SingleNodes(tree.nodes)
  try {
    await singles.advance()
    for await (const { first, next, bytes } of packs(tree.packs)) {
      for (
        let single = singles.current;
        single !== undefined && isBefore(single.path, first);
        single = singles.current
      ) {
        const full = add(single)
        if (full !== undefined) yield full
        const reading = singles.advance()
        if (reading !== true) await reading
      }
      const reader = new SnapshotChunkReader(bytes)
      if (!isWithin(singles.current, next)) {
        const rest = writer.end()
        if (rest !== undefined) yield rest
        yield bytes
        continue
      }
      while (reader.next()) {
        const path = reader.keyBytes()
        let order = -1
        for (let single = singles.current; single !== undefined; single = singles.current) {
          order = Buffer.compare(path, single.path)
          if (order < 0) break
          const full = add(single)
          if (full !== undefined) yield full
          const reading = singles.advance()
          if (reading !== true) await reading
          if (order === 0) break
        }
        const full = order === 0 ? undefined : writer.addBytes('node', path, reader.value())
        if (full !== undefined) yield full
      }
    }
    for (let single = singles.current; single !== undefined; single = singles.current) {
      const full = add(single)
      if (full !== undefined) yield full
      const reading = singles.advance()
      if (reading !== true) await reading
    }
  } finally {
    await singles.close()
  }
  for await (const slice of tree.sessions.entries()) {
    for (const [, entry] of slice) {
      const { key, value } = decodeTreeEntry('session', entry)
      requireIntactValue('session', key, value)
      const full = writer.add('session', key, value)
      if (full !== undefined) yield full
    }
  }
  const rest = writer.end()
  if (rest !== undefined) yield rest
}

/** Each pack, with the first path of the next one, where its range ends. */
async function* packs(range: FrozenRange) {
  let before: { readonly first: Buffer; readonly bytes: Buffer } | undefined
  for await (const slice of range.entries()) {
    for (const [key, bytes] of slice) {
      const first = pathInKey(key)
      if (before !== undefined) yield { ...before, next: first }
      before = { first, bytes }
    }
  }
  if (before !== undefined) yield { ...before, next: undefined }
}

function isBefore(path: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(path, other) < 0
}

function isWithin(single: SingleNode | undefined, next: Buffer | undefined): boolean {
  return single !== undefined && (next === undefined || isBefore(single.path, next))
}

/** Iterates over the single znodes of a range, in the order of their paths. */
class SingleNodes {
  readonly #slices: ReturnType<FrozenRange['entries']>
  #slice: readonly (readonly [key: Buffer, entry: Buffer])[] = []
  #at = 0
  /** The current znode. Undefined at the end, and before the first `advance`. */
  current: SingleNode | undefined

  constructor(range: FrozenRange) {
    this.#slices = range.entries()
  }

  /** Moves to the next znode; false at the end. Returns a promise only when it must read, not for each znode. */
  advance(): boolean | Promise<boolean> {
    if (this.#at === this.#slice.length) return this.#read()
    this.current = singleNode(this.#slice[this.#at++]![1])
    return true
  }

  async #read(): Promise<boolean> {
    const { value } = await this.#slices.next()
    this.current = undefined
    if (value === undefined) return false
    this.#slice = value
    this.#at = 0
    return this.advance()
  }

  async close(): Promise<void> {
    await this.#slices.return()
  }
}

/** Decodes the znodes of a tree as they are read from disk, into the table that the replica then uses. */
export class ZnodeLoader extends IndexedZnodes {
  /** Bytes of all packs, with their outdated entries. */
  packedBytes = 0
  readonly #shared = new SharedParts()
  /** Single znodes whose outdated pack entry has not been seen yet. */
  readonly #singles = new Set<string>()
  readonly #deleted = new Set<string>()
  #hasDuplicate = false
  /** The chunk that `#source` views. */
  #frame: Buffer = Buffer.alloc(0)
  readonly #source: ZnodeSource = { view: viewOf(this.#frame), dataStart: 0, dataBytes: 0, pathBytes: 0, pathState: 0 }

  get treeBytes(): number {
    return treeBytesOf({ size: this.contents.znodes.size, bytes: this.contents.bytes })
  }

  /** Adds the znode entry at the end of `entry`. Singles come before packs. Throws DATA_CORRUPT or DATA_TOO_NEW. */
  addSingle(path: string, entry: Buffer, start: number): void {
    const znode = decodeStoredZnode(entry, start, entry.length, pathState(path), this.#shared)
    if (!this.contents.add(path, znode)) this.#hasDuplicate = true
    this.#singles.add(path)
  }

  /** Adds a chunk's current entry, which its checksum covers, unless a single overrides it. Throws as `addSingle`. */
  addPacked(path: string, { frame, keyStart, keyEnd, valueStart, valueEnd }: SnapshotChunkReader): void {
    const source = this.#source
    if (frame !== this.#frame) {
      source.view = viewOf(frame)
      this.#frame = frame
      this.packedBytes += frame.length
    }
    if (this.#deleted.size > 0 && this.#deleted.has(path)) return
    source.pathBytes = keyEnd - keyStart
    source.pathState = pathState(path)
    const znode = decodeStoredZnode(frame, valueStart, valueEnd, source.pathState, this.#shared, true, source)
    if (!this.contents.add(path, znode, source) && !this.#singles.delete(path)) this.#hasDuplicate = true
  }

  /** For a znode that was deleted after its pack was written. Call it before the packs, so that it takes no memory. */
  addDeleted(path: string): void {
    this.#deleted.add(path)
  }

  /** Called after the last znode. Throws DATA_CORRUPT if a path occurred twice. */
  end(): void {
    this.#singles.clear()
    this.#deleted.clear()
    if (this.#hasDuplicate) throw new ZooKeeperError('DATA_CORRUPT', 'a znode occurs twice')
  }
}
