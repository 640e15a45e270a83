/**
 * One queue per znode for the updates of all clients of a process.
 *
 * - Without it, each round of n updates has one winner, and the other n − 1 read, change and write in vain.
 * - Updates run in the order in which they came. An update that gives up while it waits delays no other.
 * - An empty queue is removed.
 * The peer owns the queues. Its channels pass them to its clients.
 */

export interface UpdateTurn {
  /** Resolves when all earlier updates have passed. Undefined if there are none. */
  readonly begins: Promise<void> | undefined
  /** Lets the next update begin. Idempotent. */
  readonly pass: () => void
}

export class UpdateTurns {
  /** For each path, resolves when the last update in the queue has passed. */
  readonly #lines = new Map<string, Promise<void>>()

  /** The number of znodes with a queue. */
  get size(): number {
    return this.#lines.size
  }

  /**
   * Joins the queue of a znode.
   *
   * @example const { begins, pass } = turns.take('/counter'); try { await begins; … } finally { pass() }
   */
  take(path: string): UpdateTurn {
    const begins = this.#lines.get(path)
    let pass = (): void => undefined
    const passed = new Promise<void>(resolve => {
      pass = resolve
    })
    const end = begins === undefined ? passed : begins.then(() => passed)
    this.#lines.set(path, end)
    void end.then(() => {
      if (this.#lines.get(path) === end) this.#lines.delete(path)
    })
    return { begins, pass }
  }
}
