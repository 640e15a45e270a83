/**
 * Receives a snapshot chunk by chunk, and builds both the writes to disk and the tree in memory.
 * - A chunk is stored unchanged, as a pack, and decoded once. Reading back compares checksums.
 * - Every chunk's checksum is verified before anything of it is written.
 * - Chunks out of order are accepted. Their znodes are stored one by one and read back like a tree at a start.
 * docs/internals/format.md "Snapshot switch".
 */
import { asBuffer } from '../../../model/codec/cbor-reader.ts'
import { crc32 } from '../../../model/codec/checksum.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../../model/codec/snapshot-chunk.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import type { SessionId } from '../../../model/ids.ts'
import type { Database, Operation } from '../leveldb/database.ts'
import { nodeKeyOf, packKey, packsOf, sessionKey } from '../leveldb/keys.ts'
import { valuesOf } from '../leveldb/sliced-reads.ts'
import { type Now, TimeSlice } from '../leveldb/time-slice.ts'
import { encodeTreeEntry, requireIntactValue } from './tree-entry.ts'
import { type LoadedTree, loadSessions, loadTree, ZnodeLoader } from './tree-reader.ts'

export class ReceivedTree {
  readonly #database: Database
  readonly #generation: number
  readonly #now: Now
  /** One for all chunks: those that wait in memory follow one another without a turn of the event loop. */
  readonly #timeSlice: TimeSlice
  readonly #nodes = new ZnodeLoader()
  readonly #packs: number[] = []
  #sessions = 0
  /** The last path. Paths have no surrogates, so string order equals byte order. */
  #last = ''
  #inOrder = true

  constructor(database: Database, generation: number, now: Now) {
    this.#database = database
    this.#now = now
    this.#timeSlice = new TimeSlice(now)
    this.#generation = generation
  }

  get packed(): boolean {
    return this.#packs.length > 0
  }

  /** The operations that store the chunk. Throws if the sender's chunk is damaged; the store is not at fault. */
  async take(chunk: Uint8Array): Promise<readonly Operation[]> {
    const timeSlice = this.#timeSlice
    const generation = this.#generation
    const reader = new SnapshotChunkReader(chunk)
    const operations: Operation[] = []
    let first: Buffer | undefined
    while (reader.next()) {
      const key = reader.key()
      if (reader.kind === 'session') {
        requireIntactValue('session', key, reader.value())
        const entry = encodeTreeEntry('session', key, reader.value())
        operations.push({ type: 'put', key: sessionKey(generation, key as SessionId), value: entry })
        continue
      }
      if (key <= this.#last) this.#inOrder = false
      first ??= reader.keyBytes()
      this.#last = key
      if (this.#inOrder) this.#nodes.addPacked(key, reader)
      if (timeSlice.isOver(reader.valueEnd - reader.valueStart)) await timeSlice.next()
    }
    if (first === undefined) return operations
    if (!this.#inOrder) return [...operations, ...singly(generation, chunk)]
    const pack = operations.length === 0 ? asBuffer(chunk) : nodesIn(chunk)
    this.#packs.push(crc32(pack))
    this.#sessions += operations.length
    operations.push({ type: 'put', key: packKey(generation, first), value: pack })
    return operations
  }

  /** Reads the snapshot back from disk, compares it with what arrived, and returns the tree. Throws DATA_CORRUPT. */
  async readBack(): Promise<LoadedTree> {
    if (!this.#inOrder) return loadTree(this.#database, this.#generation, this.packed, this.#now)
    let at = 0
    for await (const slice of valuesOf(this.#database, packsOf(this.#generation))) {
      for (const pack of slice) if (crc32(pack) !== this.#packs[at++]) throw notAsWritten()
    }
    const sessions = await loadSessions(this.#database, this.#generation)
    if (at !== this.#packs.length || sessions.length < this.#sessions) throw notAsWritten()
    this.#nodes.end()
    return { nodes: this.#nodes, sessions, singleBytes: 0 }
  }
}

/** Operations that store the znodes of `chunk` one by one. */
function singly(generation: number, chunk: Uint8Array): Operation[] {
  const reader = new SnapshotChunkReader(chunk)
  const operations: Operation[] = []
  while (reader.next()) {
    if (reader.kind !== 'node') continue
    const [key, value] = [reader.key(), reader.value()]
    requireIntactValue('node', key, value)
    const entry = encodeTreeEntry('node', key, value)
    operations.push({ type: 'put', key: nodeKeyOf(generation, reader.keyBytes()), value: entry })
  }
  return operations
}

/** The chunk without its sessions. */
function nodesIn(chunk: Uint8Array): Buffer {
  const writer = new SnapshotChunkWriter(Number.POSITIVE_INFINITY)
  const reader = new SnapshotChunkReader(chunk)
  while (reader.next()) if (reader.kind === 'node') writer.addBytes('node', reader.keyBytes(), reader.value())
  return asBuffer(writer.end()!)
}

function notAsWritten(): ZooKeeperError {
  return new ZooKeeperError('DATA_CORRUPT', 'a received snapshot is not on disk as it was written')
}
