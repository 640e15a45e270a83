/** A map from paths to records of a fixed number of bytes, outside the JavaScript heap. */
import { NO_ROW, type Row } from './column.ts'
import { PathIndex } from './path-index.ts'
import { Slabs } from './slabs.ts'

/** A record may move at each `add` and `delete`. Its path follows it in the slab. */
export class PathRecords {
  readonly #recordBytes: number
  readonly #slabs = new Slabs()
  readonly #index = new PathIndex(this)
  readonly #freeRows: Row[] = []
  #rows = 0

  constructor(recordBytes: number) {
    this.#recordBytes = recordBytes
  }

  get size(): number {
    return this.#index.size
  }

  find(path: string): Row | undefined {
    const row = this.#index.find(path)
    return row === NO_ROW ? undefined : row
  }

  /** @param path one that has no record. */
  add(path: string): Row {
    const row = this.#freeRows.pop() ?? this.#rows++
    this.#index.add(path, row)
    this.#slabs.reserve(row, this.#recordBytes + Buffer.byteLength(path))
    this.#slabs.slabOf(row).bytes.write(path, this.startOf(row) + this.#recordBytes)
    return row
  }

  delete(path: string, row: Row): void {
    this.#index.remove(path, row)
    this.#slabs.release(row)
    this.#freeRows.push(row)
  }

  viewOf(row: Row): DataView {
    return this.#slabs.slabOf(row).view
  }

  /** Where the record begins in its view. */
  startOf(row: Row): number {
    return this.#slabs.startOf(row)
  }

  pathAt(row: Row): string {
    const start = this.startOf(row)
    return this.#slabs.slabOf(row).bytes.toString('utf8', start + this.#recordBytes, start + this.#slabs.sizeOf(row))
  }

  *rows(): Generator<Row, void, undefined> {
    for (let row = 0; row < this.#rows; row++) if (this.#slabs.has(row)) yield row
  }
}
