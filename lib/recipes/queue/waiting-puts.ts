/** The puts that wait for a write, and the choice of the next batch. Puts of one priority always keep their order. */
import type { Put } from './queue-writer.js'

export class WaitingPuts<Call extends Put<unknown>> {
  /** In the order of the calls. */
  readonly all = new Set<Call>()
  readonly #byPriority = new Map<number, Set<Call>>()
  #items = 0

  /** The number of values in all puts. */
  get items(): number {
    return this.#items
  }

  add(call: Call): void {
    this.all.add(call)
    this.#items += call.values.length
    this.#byPriority.set(call.priority, (this.#byPriority.get(call.priority) ?? new Set<Call>()).add(call))
  }

  delete(call: Call): void {
    if (!this.all.delete(call)) return
    this.#items -= call.values.length
    const alike = this.#byPriority.get(call.priority)!
    alike.delete(call)
    if (alike.size === 0) this.#byPriority.delete(call.priority)
  }

  /**
   * The oldest puts that fit into one write, and at least one.
   * @param shareOf the part of a write that a put fills
   * @param overtakes whether to begin with the priorities that have the fewest puts
   */
  nextBatch(shareOf: (call: Call) => number, overtakes: boolean): Call[] {
    const batch: Call[] = []
    let filled = 0
    for (const calls of overtakes ? this.#fewestFirst() : [this.all])
      for (const call of calls) {
        filled += shareOf(call)
        if (filled > 1 && batch.length > 0) return batch
        batch.push(call)
      }
    return batch
  }

  #fewestFirst(): Set<Call>[] {
    return [...this.#byPriority].sort(([a, ofA], [b, ofB]) => ofA.size - ofB.size || a - b).map(([, calls]) => calls)
  }
}
