/** A FIFO pool. A borrower gets all that it needs at once. */
export class Pool<T> {
  readonly #free: T[]
  readonly #waiting: { readonly count: number; readonly resolve: (lent: T[]) => void }[] = []

  constructor(things: readonly T[]) {
    this.#free = [...things]
  }

  borrow(count: number): Promise<T[]> {
    if (count === 0) return Promise.resolve([])
    return new Promise(resolve => {
      this.#waiting.push({ count, resolve })
      this.#lend()
    })
  }

  giveBack(thing: T): void {
    this.#free.push(thing)
    this.#lend()
  }

  #lend(): void {
    while (this.#waiting[0] !== undefined && this.#waiting[0].count <= this.#free.length) {
      const { count, resolve } = this.#waiting.shift()!
      resolve(this.#free.splice(0, count))
    }
  }
}
