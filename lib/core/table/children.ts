/**
 * The children of each znode: a ring of their rows, oldest first.
 * - The set of names is built on first use, and kept up to date from then on.
 * - A long listing keeps the names by their rows instead, because hashing them all would block the thread.
 * - A child may come before its parent, as in an image.
 */
import { nameOf, parentOf } from '../../model/tree/path.ts'
import { Column, type Row } from './column.ts'
import type { Paths } from './path-index.ts'

interface Ring {
  readonly parent: string
  first: Row
  size: number
  names: Set<string> | undefined
  /** Only while there is no set. */
  listed: Map<Row, string> | undefined
}

interface Names extends Paths {
  namesAt(rows: readonly Row[], parent: string): string[]
}

const SLASH = 0x2f
const LONG_LISTING = 10_000
const NONE: ReadonlySet<string> = new Set()

export class Children {
  readonly #paths: Names
  /** Only of znodes that have children. */
  readonly #rings = new Map<string, Ring>()
  readonly #next = new Column()
  readonly #previous = new Column()
  /** A cache: siblings are mostly added one after another. */
  #lastAddedTo: Ring | undefined

  constructor(paths: Names) {
    this.#paths = paths
  }

  count(parent: string): number {
    return this.#rings.get(parent)?.size ?? 0
  }

  names(parent: string): ReadonlySet<string> {
    const ring = this.#rings.get(parent)
    if (ring === undefined) return NONE
    ring.names ??= this.#namesIn(ring)
    ring.listed = undefined
    return ring.names
  }

  /** The names as a new array. */
  list(parent: string): string[] {
    const ring = this.#rings.get(parent)
    if (ring === undefined || ring.names !== undefined || ring.size <= LONG_LISTING) return [...this.names(parent)]
    if (ring.listed !== undefined) return [...ring.listed.values()]
    const rows: Row[] = []
    for (let row = ring.first; rows.length < ring.size; row = this.#next.get(row)) rows.push(row)
    const names = this.#paths.namesAt(rows, parent)
    ring.listed = new Map()
    for (let at = 0; at < rows.length; at++) ring.listed.set(rows[at]!, names[at]!)
    return names
  }

  *counts(): Generator<readonly [parent: string, count: number], void, undefined> {
    for (const [parent, { size }] of this.#rings) yield [parent, size]
  }

  /** @param path of the child, not `/`. */
  add(path: string, row: Row): void {
    const last = this.#lastAddedTo
    const ring = last !== undefined && isChildOf(path, last.parent) ? last : this.#rings.get(parentOf(path))
    this.#lastAddedTo = ring
    if (ring === undefined) {
      const parent = parentOf(path)
      this.#rings.set(parent, { parent, first: row, size: 1, names: undefined, listed: undefined })
      this.#join(row, row)
      return
    }
    this.#join(this.#previous.get(ring.first), row)
    this.#join(row, ring.first)
    ring.size++
    ring.names?.add(nameOf(path))
    ring.listed?.set(row, nameOf(path))
  }

  remove(path: string, row: Row): void {
    const parent = parentOf(path)
    const ring = this.#rings.get(parent)!
    this.#lastAddedTo = undefined
    if (--ring.size === 0) this.#rings.delete(parent)
    if (ring.first === row) ring.first = this.#next.get(row)
    this.#join(this.#previous.get(row), this.#next.get(row))
    ring.names?.delete(nameOf(path))
    ring.listed?.delete(row)
  }

  #join(one: Row, next: Row): void {
    this.#next.set(one, next)
    this.#previous.set(next, one)
  }

  #namesIn({ first, size }: Ring): Set<string> {
    const names = new Set<string>()
    for (let n = 0, row = first; n < size; n++, row = this.#next.get(row)) names.add(nameOf(this.#paths.pathAt(row)))
    return names
  }
}

/** Creates no string. False for the children of the root. */
function isChildOf(path: string, parent: string): boolean {
  let at = path.length - 1
  while (path.charCodeAt(at) !== SLASH && at > 0) at--
  if (at !== parent.length) return false
  while (--at > 0) if (path.charCodeAt(at) !== parent.charCodeAt(at)) return false
  return true
}
