/**
 * The puts that wait for a write, and the choice of the next batch.
 * Only a large put is ever overtaken, and only by a more urgent one (K7).
 */
import type { Put } from './put-steps.ts'

/** A put is large if its values have this many bytes on average. */
const LARGE_BYTES = 8 * 1024

export class WaitingPuts<Call extends Put> {
  /** In the order of the calls. */
  readonly all = new Set<Call>()
  /** These maps give each put its number in that order. */
  readonly #byPriority = new Map<number, Map<Call, number>>()
  readonly #small = new Map<Call, number>()
  #added = 0
  #items = 0

  /** The number of values in all puts. */
  get items(): number {
    return this.#items
  }

  add(call: Call): void {
    this.all.add(call)
    this.#items += call.data.length
    const number = this.#added++
    const alike = this.#byPriority.getOrInsertComputed(call.priority, () => new Map())
    alike.set(call, number)
    if (!isLarge(call)) this.#small.set(call, number)
  }

  delete(call: Call): void {
    if (!this.all.delete(call)) return
    this.#items -= call.data.length
    this.#small.delete(call)
    const alike = this.#byPriority.get(call.priority)!
    alike.delete(call)
    if (alike.size === 0) this.#byPriority.delete(call.priority)
  }

  /**
   * The oldest puts that fit into one write, and at least one.
   * @param shareOf the part of a write that a put fills
   * @param overtakes whether to begin with the most urgent puts
   */
  nextBatch(shareOf: (call: Call) => number, overtakes: boolean): Call[] {
    const batch = new Set<Call>()
    let filled = 0
    for (const calls of overtakes ? [this.#urgentFirst(), this.all] : [this.all])
      for (const call of calls) {
        if (batch.has(call)) continue
        filled += shareOf(call)
        if (filled > 1 && batch.size > 0) return [...batch]
        batch.add(call)
      }
    return [...batch]
  }

  /** Ends before the first put that would overtake a small one. */
  *#urgentFirst(): Iterable<Call> {
    const small = this.#small.values()
    let oldestSmall = small.next().value
    for (const [, calls] of [...this.#byPriority].sort(([a], [b]) => a - b))
      for (const [call, number] of calls) {
        if (oldestSmall !== undefined && number > oldestSmall) return
        if (number === oldestSmall) oldestSmall = small.next().value
        yield call
      }
  }
}

/** A put with a key never counts as large, because a later value of its key must not overtake it. */
function isLarge({ data, hash }: Put): boolean {
  return hash === undefined && data.reduce((sum, each) => sum + (each?.length ?? 0), 0) >= data.length * LARGE_BYTES
}
