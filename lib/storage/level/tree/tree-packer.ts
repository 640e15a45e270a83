/**
 * Merges single znodes into packs, where enough of them have accumulated over several checkpoints.
 * - A step replaces a range of paths in one synced batch, so the tree's contents never change, even in a crash.
 * - Steps and checkpoints exclude each other, so no checkpoint writes a znode that a step is about to delete.
 */

import { type Database, type Operation, writeBatch } from '../leveldb/database.js'
import { nodeKeyOf, nodesOf } from '../leveldb/keys.js'
import { type CheckpointRecord, checkpointOperation } from './checkpoint-record.js'
import { bytesOf, isWorthPacking, LONE_BYTES, rangeAround, repacked } from './packs.js'
import { type SingleNode, singleNode } from './single-nodes.js'

/** Limits of a step, so that other work waits 4 ms at most. */
const STEP_ENTRIES = 500
const STEP_BYTES = 128 * 1024

export class TreePacker {
  readonly #database: Database
  readonly #generation: number
  readonly #loneBytes: number
  /** The path from which the next step begins. Undefined at the end. */
  #from: Buffer | undefined = Buffer.alloc(0)
  /** Bytes of the znodes that were examined and left single. */
  leftBytes = 0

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
    this.#from = whole ? range.next : after(taken.at(-1)!.path)
    if (whole && !isWorthPacking(range, taken, this.#loneBytes)) {
      this.leftBytes += bytesOf(taken)
      return record
    }
    const operations: Operation[] = taken.map(({ path }) => ({ type: 'del', key: nodeKeyOf(generation, path) }))
    operations.push(...repacked(generation, range, taken))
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
  return end <= 0 ? (end === 0 ? singles.slice(0, 1) : singles) : singles.slice(0, end)
}

/** The smallest path after `path`. */
function after(path: Buffer): Buffer {
  return Buffer.concat([path, Buffer.from([0])])
}
