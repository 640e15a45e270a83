/** The znodes of a table at one moment. They share their memory with the table, and its changes do not affect them. */
import type { StoredZnode } from '../../model/tree/znode.ts'
import { type Beside, PATH, pathEnd, unpack, unpackPath } from './packed-znode.ts'
import { dropValue, recordSize, recordStarts, recordValue, type ValueSlab } from './slabs.ts'
import { SortedKeys } from './sorted-keys.ts'

type Entry = readonly [path: string, znode: StoredZnode]

export class FrozenZnodes {
  readonly #slabs: readonly ValueSlab<Beside>[]

  constructor(slabs: readonly ValueSlab<Beside>[] = []) {
    this.#slabs = slabs
  }

  /** In the order of snapshots: by the bytes of the path. */
  [Symbol.iterator](): Iterator<Entry> {
    return this.#read(false)
  }

  /** As the iterator, and releases the objects of each znode. Neither this nor its table can be used afterwards. */
  drain(): Iterable<Entry> {
    return this.#read(true)
  }

  *#read(releases: boolean): Generator<Entry, void, undefined> {
    const paths = new SortedKeys(this.#slabs.map(({ bytes }) => bytes))
    for (const [index, slab] of this.#slabs.entries())
      for (const start of recordStarts(slab)) paths.add(index, start + PATH, pathEnd(slab, start))
    for (const key of paths) {
      const slab = this.#slabs[paths.bufferOf(key)]!
      const start = paths.startOf(key) - PATH
      yield [unpackPath(slab, start), unpack(slab, start, recordSize(slab, start), recordValue(slab, start))]
      if (releases) dropValue(slab, start)
    }
  }
}
