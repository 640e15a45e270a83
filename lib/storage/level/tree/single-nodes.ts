/** Reads znodes that are stored one by one, each under its own key. */
import { ZooKeeperError } from '../../../model/errors.js'
import type { Database } from '../leveldb/database.js'
import type { KeyRange } from '../leveldb/keys.js'
import { type TreeSnapshot, valuesOf } from '../leveldb/sliced-reads.js'
import { pathOfTreeEntry, requireIntactValue, valueOfTreeEntry } from './tree-entry.js'

/** A znode under its own key. It overrides the pack's entry for the same path. */
export interface SingleNode {
  /** In UTF-8. */
  readonly path: Buffer
  /** Empty if the znode is deleted. Its checksum has been verified. */
  readonly value: Uint8Array
}

/** Throws DATA_CORRUPT or DATA_TOO_NEW. */
export function singleNode(entry: Buffer): SingleNode {
  const valueAt = valueOfTreeEntry('node', entry)
  const path = pathOfTreeEntry(entry, valueAt)
  const value = entry.subarray(valueAt)
  if (value.length > 0) requireIntactValue('node', path.toString(), value)
  return { path, value }
}

/** Iterates over the single znodes of a range, in the order of their paths. */
export class SingleNodes {
  readonly #slices: AsyncGenerator<readonly Buffer[], void, undefined>
  #slice: readonly Buffer[] = []
  #at = 0
  /** The current znode. Undefined at the end, and before the first `advance`. */
  current: SingleNode | undefined

  constructor(database: Database, range: KeyRange, snapshot: TreeSnapshot) {
    this.#slices = valuesOf(database, range, snapshot)
  }

  /** Moves to the next znode; false at the end. Returns a promise only when it must read, not for each znode. */
  advance(): boolean | Promise<boolean> {
    if (this.#at === this.#slice.length) return this.#read()
    this.current = singleNode(this.#slice[this.#at++]!)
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

/** Throws unless a pack is stored under its own first path. */
export function requireOwnKey(path: Uint8Array, first: Uint8Array): void {
  if (Buffer.compare(path, first) === 0) return
  throw new ZooKeeperError('DATA_CORRUPT', 'a pack of the tree is stored under the wrong key')
}
