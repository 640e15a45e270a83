/**
 * One FIFO lock per znode, for the updates of all clients of a process. The peer owns the locks.
 *
 * - Without it, each round of n updates has one winner, and the other n − 1 must retry.
 * - An update that gives up while it waits delays no other.
 * - A lock without holder or waiters is removed.
 */

export interface UpdateLock {
  /** Resolves when all earlier updates have released the lock. Undefined if there are none. */
  readonly acquired: Promise<void> | undefined
  /** Releases the lock, or leaves its wait queue. Idempotent. */
  readonly release: () => void
}

export class UpdateLocks {
  /** For each path, resolves when the last update in the wait queue has released the lock. */
  readonly #tails = new Map<string, Promise<void>>()
  /** The paths whose holders wait for their turn among other processes. */
  readonly #blocked = new Set<string>()
  readonly #listeners = new Map<string, Set<() => void>>()

  /** The number of locked znodes. */
  get size(): number {
    return this.#tails.size
  }

  /** Whether an update holds the lock or waits for it. */
  has(path: string): boolean {
    return this.#tails.has(path)
  }

  /** The holder reports that it begins or ends a wait for its turn. */
  setBlocked(path: string, isBlocked: boolean): void {
    if (!isBlocked) return void this.#blocked.delete(path)
    this.#blocked.add(path)
    for (const listener of this.#listeners.get(path) ?? []) listener()
    this.#listeners.delete(path)
  }

  /** Resolves with true when `acquired` does, or with false as soon as a holder waits for its turn. */
  async acquiredUnlessBlocked(path: string, acquired: Promise<void>): Promise<boolean> {
    if (this.#blocked.has(path)) return false
    const listeners = this.#listeners.getOrInsertComputed(path, () => new Set())
    return new Promise(resolve => {
      const listener = (): void => resolve(false)
      listeners.add(listener)
      void acquired.then(() => {
        listeners.delete(listener)
        if (this.#listeners.get(path)?.size === 0) this.#listeners.delete(path)
        resolve(true)
      })
    })
  }

  /** @example const { acquired, release } = locks.request('/a'); try { await acquired; … } finally { release() } */
  request(path: string): UpdateLock {
    const acquired = this.#tails.get(path)
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    const end = acquired === undefined ? released : acquired.then(() => released)
    this.#tails.set(path, end)
    void end.then(() => {
      if (this.#tails.get(path) === end) this.#tails.delete(path)
    })
    return { acquired, release }
  }
}
