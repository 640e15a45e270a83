/**
 * Memory for one record of bytes per row. Records are appended to slabs, which are large buffers.
 * - A slab that is half released is compacted: its live records move. So at most half of the memory is wasted.
 * - A record may move at every `reserve` and `release`. Look up its position afterwards, and keep no view of it.
 * - A record can have a value: an object for what does not fit into bytes.
 * - `freeze` shares the slabs with a reader. The bytes of a frozen record must not change: release it for a new one.
 */
import { copyBytes } from '../../model/copy-bytes.ts'
import { Column, type Row } from './column.ts'

/** Before each record: its row and its size, so that a slab can be walked, and the index of its value. */
const SIZE_AT = 4
const INDEX_AT = 8
const HEAD_BYTES = 10
/** Slabs grow with the tree. The index of a value has 16 bits, which is enough for the largest. */
const SLAB_BYTES_MIN = 1024
const SLAB_BYTES_MAX = 256 * 1024
const NO_SLAB = -1

export interface Slab {
  readonly bytes: Buffer
  readonly view: DataView
}

export interface ValueSlab<T> extends Slab {
  /** One for each record, in their order. Undefined for a released one. */
  readonly values: (T | undefined)[]
}

interface CountedSlab<T> extends Slab {
  values: (T | undefined)[]
  /** A reader has `values`, so a change needs a copy. */
  sharesValues: boolean
  /** The records before this position are frozen. */
  frozen: number
  readonly number: number
  used: number
  released: number
}

export class Slabs<T = never> {
  readonly #slabs: (CountedSlab<T> | undefined)[] = []
  readonly #freeNumbers: number[] = []
  readonly #numbers = new Column()
  readonly #heads = new Column()
  /** Slabs that wait to be compacted. */
  readonly #sparse: CountedSlab<T>[] = []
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

  /** @param row one that has had a record. */
  has(row: Row): boolean {
    return this.#numbers.get(row) !== NO_SLAB
  }

  valueAt(row: Row): T {
    return recordValue(this.#slabOf(row), this.startOf(row))
  }

  setValue(row: Row, value: T | undefined): void {
    const slab = this.#slabOf(row)
    ownValues(slab)[slab.view.getUint16(this.#heads.get(row) + INDEX_AT)] = value
  }

  isFrozen(row: Row): boolean {
    return this.#heads.get(row) < this.#slabOf(row).frozen
  }

  /** The records that have a value, as they are at this moment. It copies none of them. */
  freeze(): ValueSlab<T>[] {
    return this.#slabs.flatMap(slab => {
      if (slab === undefined) return []
      slab.frozen = slab.used
      slab.sharesValues = true
      return { bytes: slab.bytes, view: slab.view, values: slab.values }
    })
  }

  /** Gives a record of `size` bytes to a row that has none. */
  reserve(row: Row, size: number): void {
    this.#append(row, size)
    this.#emptySparse()
  }

  release(row: Row): void {
    const slab = this.#slabOf(row)
    slab.released += HEAD_BYTES + this.sizeOf(row)
    this.setValue(row, undefined)
    this.#numbers.set(row, NO_SLAB)
    if (slab !== this.#open) this.#review(slab)
    this.#emptySparse()
  }

  #slabOf(row: Row): CountedSlab<T> {
    return this.#slabs[this.#numbers.get(row)]!
  }

  #append(row: Row, size: number, value?: T): void {
    const needed = HEAD_BYTES + size
    if (this.#open.used + needed > this.#open.bytes.length) {
      this.#review(this.#open)
      this.#open = this.#newSlab(needed)
    }
    const slab = this.#open
    slab.view.setUint32(slab.used, row)
    slab.view.setUint32(slab.used + SIZE_AT, size)
    slab.view.setUint16(slab.used + INDEX_AT, ownValues(slab).push(value) - 1)
    this.#numbers.set(row, slab.number)
    this.#heads.set(row, slab.used)
    slab.used += needed
  }

  #review(slab: CountedSlab<T>): void {
    if (2 * slab.released >= slab.used) this.#sparse.push(slab)
  }

  #emptySparse(): void {
    for (let slab = this.#sparse.pop(); slab !== undefined; slab = this.#sparse.pop()) this.#empty(slab)
  }

  #empty({ number, bytes, view, used, values }: CountedSlab<T>): void {
    this.#bytes -= bytes.length
    for (let head = 0, end = 0; head < used; head = end) {
      const row = view.getUint32(head)
      const size = view.getUint32(head + SIZE_AT)
      end = head + HEAD_BYTES + size
      if (this.#numbers.get(row) !== number || this.#heads.get(row) !== head) continue
      this.#append(row, size, values[view.getUint16(head + INDEX_AT)])
      copyBytes(bytes, head + HEAD_BYTES, end, this.#open.bytes, this.startOf(row))
    }
    this.#slabs[number] = undefined
    this.#freeNumbers.push(number)
  }

  #newSlab(needed: number): CountedSlab<T> {
    const usual = Math.min(Math.max(SLAB_BYTES_MIN, Math.floor(this.#bytes / 4)), SLAB_BYTES_MAX)
    const bytes = Buffer.alloc(Math.max(needed, usual))
    const number = this.#freeNumbers.pop() ?? this.#slabs.length
    const view = new DataView(bytes.buffer)
    const slab = { bytes, view, values: [], sharesValues: false, frozen: 0, number, used: 0, released: 0 }
    this.#slabs[number] = slab
    this.#bytes += bytes.length
    return slab
  }
}

/** Where each record that has a value begins. */
export function recordStarts(slab: ValueSlab<unknown>): number[] {
  const starts: number[] = []
  let start = HEAD_BYTES
  for (const value of slab.values) {
    if (value !== undefined) starts.push(start)
    start += recordSize(slab, start) + HEAD_BYTES
  }
  return starts
}

export function recordSize({ view }: Slab, start: number): number {
  return view.getUint32(start - HEAD_BYTES + SIZE_AT)
}

export function recordValue<T>({ view, values }: ValueSlab<T>, start: number): T {
  return values[view.getUint16(start - HEAD_BYTES + INDEX_AT)]!
}

export function dropValue({ view, values }: ValueSlab<unknown>, start: number): void {
  values[view.getUint16(start - HEAD_BYTES + INDEX_AT)] = undefined
}

function ownValues<T>(slab: CountedSlab<T>): (T | undefined)[] {
  if (slab.sharesValues) slab.values = slab.values.slice()
  slab.sharesValues = false
  return slab.values
}
