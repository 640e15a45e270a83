/**
 * One FIFO lock per znode, for the updates of all clients of a process. The peer owns the locks.
 *
 * - Without it, each round of n updates has one winner, and the other n − 1 must retry.
 * - An update that gives up while it waits delays no other.
 * - A lock without holder or waiters is removed.
 */

export interface UpdateTurn {
  /** Resolves when all earlier updates have released the lock. Undefined if there are none. */
  readonly begins: Promise<void> | undefined
  /** Releases the lock, or leaves its wait queue. Idempotent. */
  readonly pass: () => void
}

export class UpdateTurns {
  /** For each path, resolves when the last update in the wait queue has released the lock. */
  readonly #lines = new Map<string, Promise<void>>()

  /** The number of locked znodes. */
  get size(): number {
    return this.#lines.size
  }

  /** @example const { acquired, release } = locks.request('/a'); try { await acquired; … } finally { release() } */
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
