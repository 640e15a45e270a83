/**
 * The loops of a worker, one for each item that it may run at once. Their number follows `concurrency`.
 * - A slot that is too many ends when it has no item. So a lower limit interrupts only waits.
 * - No slot begins a wait while there are too many. So an item starts only below the limit.
 */

/** Takes one item and runs it. `signal` ends the wait for the item, and `taken` says that it is over. */
export type Turn = (signal: AbortSignal, taken: () => void) => Promise<void>

export class WorkerSlots {
  /** Resolves when all slots have ended after `stop`. Rejects with the first error of a slot, or of `fail`. */
  readonly ended: Promise<void>
  readonly #newTurn: () => Turn
  readonly #waits = new Set<AbortController>()
  readonly #end = Promise.withResolvers<void>()
  #limit = 0
  #count = 0
  #isStopped = false

  /** @param newTurn returns the turns of one slot */
  constructor(newTurn: () => Turn) {
    this.#newTurn = newTurn
    this.ended = this.#end.promise
  }

  resize(limit: number): void {
    if (this.#isStopped) return
    this.#limit = limit
    while (this.#count < limit) this.#run().catch(error => this.fail(error))
    // The last waits are the furthest from an item.
    if (this.#count > limit) for (const wait of [...this.#waits].slice(limit - this.#count)) wait.abort()
  }

  stop(): void {
    this.resize(0)
    this.#isStopped = true
    if (this.#count === 0) this.#end.resolve()
  }

  fail(error: unknown): void {
    this.#end.reject(error)
    this.stop()
  }

  async #run(): Promise<void> {
    this.#count++
    const turn = this.#newTurn()
    for (let wait = new AbortController(); this.#count <= this.#limit;) {
      if (wait.signal.aborted) wait = new AbortController()
      const taken = () => void this.#waits.delete(wait)
      this.#waits.add(wait)
      await turn(wait.signal, taken).finally(taken)
    }
    if (--this.#count === 0 && this.#isStopped) this.#end.resolve()
  }
}
