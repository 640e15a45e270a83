/**
 * Packs: many znodes under one key. A pack of 64 KiB is read in a fraction of the time of its 400 znodes one by one.
 * A pack is rewritten when a quarter of it has changed. So packing costs a few times the change.
 * docs/internals/format.md "Packs".
 */
import { asBuffer } from '../../../model/codec/cbor-reader.ts'
import { SnapshotChunkReader, SnapshotChunkWriter } from '../../../model/codec/snapshot-chunk.ts'
import { type Database, type Operation, writeBatch } from '../leveldb/database.ts'
import { keyAfter, nodeKeyOf, nodesOf, packKey, packsOf, pathInKey } from '../leveldb/keys.ts'
import { type CheckpointRecord, checkpointOperation } from './checkpoint-record.ts'
import { type SingleNode, singleNode } from './tree-entry.ts'

const PACK_BYTES = 64 * 1024
/** A pack is rewritten when the changes in its range reach a quarter of it, by number or by bytes. */
const WORTH = 4
/** Changes in a range without a pack stay single below this size. */
export const LONE_BYTES = 16 * 1024
/** Limits of a step, so that other work waits 4 ms at most. */
const STEP_ENTRIES = 500
const STEP_BYTES = 128 * 1024

interface PackRange {
  /** Undefined before the first pack. */
  readonly pack: { readonly first: Buffer; readonly bytes: Buffer } | undefined
  /** The first path of the next pack, where the range ends. */
  readonly next: Buffer | undefined
}

/** The range that contains `path`. */
export async function rangeAround(
  database: Database,
  { generation, packed }: CheckpointRecord,
  path: Buffer,
): Promise<PackRange> {
  if (!packed) return { pack: undefined, next: undefined }
  const { gte, lt } = packsOf(generation)
  const key = packKey(generation, path)
  const before = database.iterator({ gte, lte: key, reverse: true, limit: 1, fillCache: false })
  const behind = database.keys({ gt: key, lt, limit: 1, fillCache: false })
  const [[found], [next]] = await Promise.all([before.all(), behind.all()])
  return { pack: found && { first: pathInKey(found[0]), bytes: found[1] }, next: next && pathInKey(next) }
}

function bytesOf(nodes: readonly SingleNode[]): number {
  return nodes.reduce((sum, { path, value }) => sum + path.length + value.length, 0)
}

export function isWorthPacking({ pack }: PackRange, changes: readonly SingleNode[], loneBytes: number): boolean {
  const bytes = bytesOf(changes)
  if (pack === undefined) return bytes >= loneBytes
  if (bytes * WORTH >= pack.bytes.length) return true
  const reader = new SnapshotChunkReader(pack.bytes)
  if (changes.length * WORTH >= reader.count) return true
  // A small change, such as a deletion, can replace a large znode.
  const paths = new Set(changes.map(({ path }) => path.toString()))
  let replaced = 0
  while (reader.next()) if (paths.has(reader.key())) replaced += reader.valueEnd - reader.keyStart
  return replaced * WORTH >= pack.bytes.length
}

/**
 * The operations that replace the pack of a range by packs with these changes, and the bytes written and removed.
 * @param changes within the range, in the order of their paths.
 */
export function repacked(generation: number, { pack }: PackRange, changes: readonly SingleNode[]) {
  let written = 0
  const operations: Operation[] = pack === undefined ? [] : [{ type: 'del', key: packKey(generation, pack.first) }]
  const put = (chunk: Uint8Array | undefined) => {
    if (chunk === undefined) return
    const reader = new SnapshotChunkReader(chunk)
    reader.next()
    written += chunk.length
    operations.push({ type: 'put', key: packKey(generation, reader.keyBytes()), value: asBuffer(chunk) })
  }
  const writer = new SnapshotChunkWriter(PACK_BYTES)
  for (const { path, value } of merged(pack?.bytes, changes)) {
    if (value.length > 0) put(writer.addBytes('node', path, value))
  }
  put(writer.end())
  return { operations, written, removed: pack?.bytes.length ?? 0 }
}

/** The entries of the pack, overridden by the changes. */
function* merged(pack: Buffer | undefined, changes: readonly SingleNode[]): Generator<SingleNode, void, undefined> {
  let at = 0
  for (const reader = pack && new SnapshotChunkReader(pack); reader?.next();) {
    const path = reader.keyBytes()
    let order = 1
    while (order > 0 && at < changes.length) {
      order = Buffer.compare(path, changes[at]!.path)
      if (order >= 0) yield changes[at++]!
    }
    if (order !== 0) yield { path, value: reader.value() }
  }
  yield* changes.slice(at)
}

/**
 * Merges single znodes into packs, where enough of them have accumulated over several checkpoints.
 * - A step replaces a range of paths in one synced batch, so the tree's contents never change, even in a crash.
 * - Steps and checkpoints exclude each other, so no checkpoint writes a znode that a step is about to delete.
 */

export class TreePacker {
  readonly #database: Database
  readonly #generation: number
  readonly #loneBytes: number
  /** The path from which the next step begins. Undefined at the end. */
  #from: Buffer | undefined = Buffer.alloc(0)
  /** Bytes of the znodes that were examined and left single. */
  leftBytes = 0
  /** Bytes of the packs that were written, and of those that they replaced. */
  writtenBytes = 0
  removedBytes = 0

  /** Packs `generation`. Less than `loneBytes` of single znodes in a range without a pack stay single. */
  constructor(database: Database, generation: number, loneBytes: number) {
    this.#database = database
    this.#generation = generation
    this.#loneBytes = Math.min(loneBytes, LONE_BYTES)
  }

  get done(): boolean {
    return this.#from === undefined
  }

  /** Packs one range. Resolves with the current checkpoint record. */
  async step(record: CheckpointRecord): Promise<CheckpointRecord> {
    const generation = this.#generation
    const from = this.#from
    if (from === undefined || record.generation !== generation) {
      this.#from = undefined
      return record
    }
    const head = await this.#singles(from, undefined, 1)
    const first = head[0]?.path
    if (first === undefined) {
      this.#from = undefined
      return record
    }
    const range = await rangeAround(this.#database, record, first)
    const singles = await this.#singles(first, range.next, STEP_ENTRIES)
    const taken = within(singles, STEP_BYTES)
    const whole = taken.length === singles.length && singles.length < STEP_ENTRIES
    this.#from = whole ? range.next : keyAfter(taken.at(-1)!.path)
    if (whole && !isWorthPacking(range, taken, this.#loneBytes)) {
      this.leftBytes += bytesOf(taken)
      return record
    }
    const operations: Operation[] = taken.map(({ path }) => ({ type: 'del', key: nodeKeyOf(generation, path) }))
    const packs = repacked(generation, range, taken)
    operations.push(...packs.operations)
    this.writtenBytes += packs.written
    this.removedBytes += packs.removed
    const packed = record.packed ? record : { ...record, packed: true }
    if (packed !== record) operations.push(checkpointOperation(packed))
    await writeBatch(this.#database, operations)
    return packed
  }

  /** The single znodes from `from` up to, but not including, `to`. */
  async #singles(from: Buffer, to: Buffer | undefined, limit: number): Promise<readonly SingleNode[]> {
    const generation = this.#generation
    const gte = nodeKeyOf(generation, from)
    const lt = to === undefined ? nodesOf(generation).lt : nodeKeyOf(generation, to)
    const entries = await this.#database.values({ gte, lt, limit, fillCache: false }).all()
    return entries.map(singleNode)
  }
}

function within(singles: readonly SingleNode[], bytesMax: number): readonly SingleNode[] {
  let bytes = 0
  const end = singles.findIndex(({ path, value }) => {
    bytes += path.length + value.length
    return bytes > bytesMax
  })
  return end < 0 ? singles : singles.slice(0, Math.max(1, end))
}
