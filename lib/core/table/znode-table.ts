/**
 * A map from paths to znodes that keeps them as bytes, outside the JavaScript heap. Objects take twice the memory, and
 * the garbage collector would walk them all.
 * - Every znode has a row and a packed record. Recently used znodes are also cached as objects.
 * - The cache is write-back: a change replaces the object, and the record is stale until the object is evicted.
 * - So two look-ups of an unchanged znode return equal objects, but not always the same one.
 */
import type { StoredZnode } from '../../model/tree/znode.ts'
import type { ZnodeSource } from '../../model/tree/znode-data.ts'
import { NO_ROW, type Row } from './column.ts'
import { FrozenZnodes } from './frozen-znodes.ts'
import { type Beside, besideOf, PATH, pack, packData, packedSize, pathEnd, unpack, unpackPath } from './packed-znode.ts'
import { PathIndex } from './path-index.ts'
import { Slabs } from './slabs.ts'

/** The size of the cache. Packing that many znodes takes about 3 ms. */
const RECENT_MAX = 4096
const NAMES_BYTES = 64 * 1024
const SLASH = 0x2f

interface Recent {
  readonly row: Row
  znode: StoredZnode
  isPacked: boolean
}

export class ZnodeTable {
  readonly #slabs = new Slabs<Beside>()
  readonly #index = new PathIndex(this)
  /** Those in use and the free ones. */
  #rows = 0
  #lastBeside: Beside | undefined
  readonly #freeRows: Row[] = []
  #recent = new Map<string, Recent>()

  get size(): number {
    return this.#index.size
  }

  get(path: string): StoredZnode | undefined {
    return this.#use(path)?.znode
  }

  has(path: string): boolean {
    return this.rowOf(path) !== NO_ROW
  }

  /** NO_ROW if the path is unknown. */
  rowOf(path: string): Row {
    return this.#recent.get(path)?.row ?? this.#index.find(path)
  }

  pathAt(row: Row): string {
    return unpackPath(this.#slabs.slabOf(row), this.#slabs.startOf(row))
  }

  /** The names of many children of one parent. They are decoded together, since a native call for each is slow. */
  namesAt(rows: readonly Row[], parent: string): string[] {
    const skipped = PATH + Buffer.byteLength(parent) + Number(parent !== '/')
    const names: string[] = []
    let joined = Buffer.allocUnsafe(NAMES_BYTES)
    let length = 0
    const decode = (): void => {
      if (length > 0) for (const name of joined.toString('utf8', 0, length - 1).split('/')) names.push(name)
      length = 0
    }
    for (const row of rows) {
      const slab = this.#slabs.slabOf(row)
      const from = this.#slabs.startOf(row) + skipped
      const end = pathEnd(slab, from - skipped)
      const { bytes } = slab
      if (length + end - from >= joined.length) decode()
      if (end - from >= joined.length) joined = Buffer.allocUnsafe(end - from + 1)
      for (let at = from; at < end; at++) joined[length++] = bytes[at]!
      joined[length++] = SLASH
    }
    decode()
    return names
  }

  /** Returns the new row. Returns NO_ROW, and adds nothing, if the path has one. */
  add(path: string, znode: StoredZnode, source?: ZnodeSource): Row {
    const row = this.#freeRows.at(-1) ?? this.#rows
    if (!this.#index.add(path, row, source?.pathState)) return NO_ROW
    if (this.#freeRows.pop() === undefined) this.#rows++
    const pathBytes = source?.pathBytes ?? Buffer.byteLength(path)
    this.#slabs.reserve(row, packedSize(pathBytes, znode) + (source?.dataBytes ?? 0))
    this.#pack(row, path, pathBytes, znode)
    if (source !== undefined) packData(this.#slabs.slabOf(row), this.#slabs.startOf(row), source)
    return row
  }

  /** Caches a znode that is not cached, and equals its record. */
  keepRecent(path: string, row: Row, znode: StoredZnode): Recent {
    if (this.#recent.size >= RECENT_MAX) this.packAll()
    const recent = { row, znode, isPacked: true }
    this.#recent.set(path, recent)
    return recent
  }

  /** @param path of a znode that exists. */
  replace(path: string, znode: StoredZnode): void {
    const recent = this.#use(path)!
    recent.znode = znode
    recent.isPacked = false
  }

  /**
   * Returns the row that it had.
   * @param path of a znode that exists.
   */
  remove(path: string): Row {
    const { row } = this.#use(path)!
    this.#recent.delete(path)
    this.#index.remove(path, row)
    this.#slabs.release(row)
    this.#freeRows.push(row)
    return row
  }

  /** In no promised order; not to be held across changes. */
  *entries(): Generator<readonly [path: string, znode: StoredZnode], void, undefined> {
    for (let row = 0; row < this.#rows; row++) {
      if (!this.#slabs.has(row)) continue
      const path = this.pathAt(row)
      yield [path, this.#recent.get(path)?.znode ?? this.#unpack(row)]
    }
  }

  /** Writes back the changed znodes and empties the cache. */
  packAll(): void {
    for (const [path, { row, znode, isPacked }] of this.#recent) if (!isPacked) this.#packAgain(row, path, znode)
    this.#recent = new Map()
  }

  freeze(): FrozenZnodes {
    this.packAll()
    return new FrozenZnodes(this.#slabs.freeze())
  }

  #use(path: string): Recent | undefined {
    return this.#recent.get(path) ?? this.#fetch(path)
  }

  #fetch(path: string): Recent | undefined {
    const row = this.#index.find(path)
    return row === NO_ROW ? undefined : this.keepRecent(path, row, this.#unpack(row))
  }

  #unpack(row: Row): StoredZnode {
    const slabs = this.#slabs
    return unpack(slabs.slabOf(row), slabs.startOf(row), slabs.sizeOf(row), slabs.valueAt(row))
  }

  #packAgain(row: Row, path: string, znode: StoredZnode): void {
    const pathBytes = Buffer.byteLength(path)
    const size = packedSize(pathBytes, znode)
    if (size !== this.#slabs.sizeOf(row) || this.#slabs.isFrozen(row)) {
      this.#slabs.release(row)
      this.#slabs.reserve(row, size)
    }
    this.#pack(row, path, pathBytes, znode)
  }

  #pack(row: Row, path: string, pathBytes: number, znode: StoredZnode): void {
    pack(this.#slabs.slabOf(row), this.#slabs.startOf(row), path, pathBytes, znode)
    const beside = besideOf(znode, this.#lastBeside)
    this.#lastBeside = beside
    this.#slabs.setValue(row, beside)
  }
}
