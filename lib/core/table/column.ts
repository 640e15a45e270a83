/** One 32-bit integer for each row of the znode table, outside the JavaScript heap. */

/** The number of a znode in its table. A deleted znode's row is given to a later one. */
export type Row = number
export const NO_ROW: Row = -1

const FIRST_LENGTH = 16
const GROWTH = 1.25

export class Column {
  #values = new Int32Array(FIRST_LENGTH)

  /** @param row one that was set. */
  get(row: Row): number {
    return this.#values[row]!
  }

  set(row: Row, value: number): void {
    if (row >= this.#values.length) this.#grow(row)
    this.#values[row] = value
  }

  #grow(row: Row): void {
    const values = new Int32Array(Math.ceil(row * GROWTH) + FIRST_LENGTH)
    values.set(this.#values)
    this.#values = values
  }
}
