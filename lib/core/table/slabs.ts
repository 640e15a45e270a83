/**
 * Memory for one record of bytes per row. Records are appended to slabs, which are large buffers.
 * - A slab that is half released is compacted: its live records move. So at most half of the memory is wasted.
 * - A record may move at every `reserve` and `release`. Look up its position afterwards, and keep no view of it.
 */
import { Column, type Row } from './column.js'

/** Before each record: its row and its size, so that a slab can be walked. */
const SIZE_AT = 4
const HEAD_BYTES = 8
/** Slabs grow with the tree. */
const SLAB_BYTES_MIN = 1024
const SLAB_BYTES_MAX = 256 * 1024
const NO_SLAB = -1

export interface Slab {
  readonly bytes: Buffer
  readonly view: DataView
}

interface CountedSlab extends Slab {
  readonly number: number
  used: number
  released: number
}

export class Slabs {
  readonly #slabs: (CountedSlab | undefined)[] = []
  readonly #freeNumbers: number[] = []
  readonly #numbers = new Column()
  readonly #heads = new Column()
  /** Slabs that wait to be compacted. */
  readonly #sparse: CountedSlab[] = []
  #bytes = 0
  /** Where new records go. */
  #open = this.#newSlab(0)

  /** The memory of all slabs. */
  get bytes(): number {
    return this.#bytes
  }

  slabOf(row: Row): Slab {
    return this.#slabOf(row)
  }

  /** Where the record begins in its slab. */
  startOf(row: Row): number {
    return this.#heads.get(row) + HEAD_BYTES
  }

  sizeOf(row: Row): number {
    return this.#slabOf(row).view.getUint32(this.#heads.get(row) + SIZE_AT)
  }

  /** Gives a record of `size` bytes to a row that has none. */
  reserve(row: Row, size: number): void {
    this.#append(row, size)
    this.#emptySparse()
  }

  release(row: Row): void {
    const slab = this.#slabOf(row)
    slab.released += HEAD_BYTES + this.sizeOf(row)
    this.#numbers.set(row, NO_SLAB)
    if (slab !== this.#open) this.#review(slab)
    this.#emptySparse()
  }

  #slabOf(row: Row): CountedSlab {
    return this.#slabs[this.#numbers.get(row)]!
  }

  #append(row: Row, size: number): void {
    const needed = HEAD_BYTES + size
    if (this.#open.used + needed > this.#open.bytes.length) {
      this.#review(this.#open)
      this.#open = this.#newSlab(needed)
    }
    const slab = this.#open
    slab.view.setUint32(slab.used, row)
    slab.view.setUint32(slab.used + SIZE_AT, size)
    this.#numbers.set(row, slab.number)
    this.#heads.set(row, slab.used)
    slab.used += needed
  }

  #review(slab: CountedSlab): void {
    if (2 * slab.released >= slab.used) this.#sparse.push(slab)
  }

  #emptySparse(): void {
    for (let slab = this.#sparse.pop(); slab !== undefined; slab = this.#sparse.pop()) this.#empty(slab)
  }

  #empty({ number, bytes, view, used }: CountedSlab): void {
    this.#bytes -= bytes.length
    for (let head = 0, end = 0; head < used; head = end) {
      const row = view.getUint32(head)
      const size = view.getUint32(head + SIZE_AT)
      end = head + HEAD_BYTES + size
      if (this.#numbers.get(row) !== number || this.#heads.get(row) !== head) continue
      this.#append(row, size)
      bytes.copy(this.#open.bytes, this.startOf(row), head + HEAD_BYTES, end)
    }
    this.#slabs[number] = undefined
    this.#freeNumbers.push(number)
  }

  #newSlab(needed: number): CountedSlab {
    const usual = Math.min(Math.max(SLAB_BYTES_MIN, Math.floor(this.#bytes / 4)), SLAB_BYTES_MAX)
    const bytes = Buffer.alloc(Math.max(needed, usual))
    const number = this.#freeNumbers.pop() ?? this.#slabs.length
    const slab = { bytes, view: new DataView(bytes.buffer), number, used: 0, released: 0 }
    this.#slabs[number] = slab
    this.#bytes += bytes.length
    return slab
  }
}
