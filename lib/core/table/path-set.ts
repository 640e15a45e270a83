/** Some of the paths of a znode table, in the order of their addition. It keeps their rows, and no strings. */
import type { Row } from './column.ts'
import type { ZnodeTable } from './znode-table.ts'

export type ReadonlyPathSet = Omit<PathSet, 'add' | 'delete'>

export class PathSet implements Iterable<string> {
  readonly #table: ZnodeTable
  readonly #rows = new Set<Row>()

  constructor(table: ZnodeTable) {
    this.#table = table
  }

  get size(): number {
    return this.#rows.size
  }

  add(row: Row): void {
    this.#rows.add(row)
  }

  /** Call it before the table gives the row to another znode. */
  delete(row: Row): void {
    this.#rows.delete(row)
  }

  /** Undefined if the path is not in this set. */
  rowOf(path: string): Row | undefined {
    const row = this.#table.rowOf(path)
    return this.#rows.has(row) ? row : undefined
  }

  /** The set may change during the iteration, as a `Set` may. @param skipped how many paths to leave out first */
  *values(skipped = 0): Generator<string, void, undefined> {
    let position = 0
    for (const row of this.#rows) if (position++ >= skipped) yield this.#table.pathAt(row)
  }

  [Symbol.iterator](): Iterator<string> {
    return this.values()
  }
}
