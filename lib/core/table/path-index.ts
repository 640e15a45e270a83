/**
 * Finds the row of a path: a chained hash table that stores no paths itself.
 * The hash is a CRC-32, so a client can choose paths that collide. Chains are therefore bounded, and further paths
 * overflow into a Map, whose hash has a secret seed.
 */
import { pathState } from '../../model/crc32.ts'
import { Column, NO_ROW, type Row } from './column.ts'

const FIRST_BUCKETS = 16
const CHAIN_MAX = 8

export interface Paths {
  pathAt(row: Row): string
}

export class PathIndex {
  readonly #paths: Paths
  /** The first row of each chain. Their number is a power of two. */
  #buckets = new Int32Array(FIRST_BUCKETS).fill(NO_ROW)
  readonly #next = new Column()
  readonly #hashes = new Column()
  readonly #overflow = new Map<string, Row>()
  #size = 0

  constructor(paths: Paths) {
    this.#paths = paths
  }

  get size(): number {
    return this.#size
  }

  /** NO_ROW if the path is unknown. */
  find(path: string): Row {
    return this.#find(path, pathState(path))
  }

  /** Returns false, and adds nothing, if the path is there already. */
  add(path: string, row: Row, hash: number = pathState(path)): boolean {
    if (this.#find(path, hash) !== NO_ROW) return false
    if (++this.#size > this.#buckets.length) this.#double()
    this.#hashes.set(row, hash)
    let length = 0
    for (let at = this.#first(hash); at !== NO_ROW; at = this.#next.get(at)) length++
    if (length < CHAIN_MAX) this.#link(row)
    else this.#overflow.set(path, row)
    return true
  }

  remove(path: string, row: Row): void {
    this.#size--
    if (this.#overflow.delete(path)) return
    const bucket = this.#bucketOf(this.#hashes.get(row))
    let before = this.#buckets[bucket]!
    if (before === row) {
      this.#buckets[bucket] = this.#next.get(row)
      return
    }
    while (this.#next.get(before) !== row) before = this.#next.get(before)
    this.#next.set(before, this.#next.get(row))
  }

  #find(path: string, hash: number): Row {
    for (let row = this.#first(hash); row !== NO_ROW; row = this.#next.get(row)) {
      if (this.#hashes.get(row) === hash && this.#paths.pathAt(row) === path) return row
    }
    return this.#overflow.size === 0 ? NO_ROW : (this.#overflow.get(path) ?? NO_ROW)
  }

  #bucketOf(hash: number): number {
    return hash & (this.#buckets.length - 1)
  }

  #first(hash: number): Row {
    return this.#buckets[this.#bucketOf(hash)]!
  }

  #link(row: Row): void {
    const bucket = this.#bucketOf(this.#hashes.get(row))
    this.#next.set(row, this.#buckets[bucket]!)
    this.#buckets[bucket] = row
  }

  /** Each chain is divided in two, so none grows. */
  #double(): void {
    const before = this.#buckets
    this.#buckets = new Int32Array(2 * before.length).fill(NO_ROW)
    for (let bucket = 0; bucket < before.length; bucket++) {
      for (let row = before[bucket]!; row !== NO_ROW;) {
        const next = this.#next.get(row)
        this.#link(row)
        row = next
      }
    }
  }
}
