/** The seeded random numbers of the simulation, with two more draws for schedules of faults. */
import { SeededRandom } from '../../lib/testing/seeded-random.ts'

export class FaultRandom extends SeededRandom {
  /** From `low` to `high`, both included. */
  integer(low: number, high: number): number {
    return low + this.below(high - low + 1)
  }

  /** Picks one of the names with a probability in proportion to its weight. */
  weighted<T extends string>(weights: Readonly<Record<T, number>>): T {
    const entries = Object.entries(weights) as [T, number][]
    let at = this.fraction() * entries.reduce((sum, [, weight]) => sum + weight, 0)
    for (const [name, weight] of entries) {
      at -= weight
      if (at < 0) return name
    }
    return entries[0]![0]
  }
}
