/**
 * K1: a resource outside the ensemble that refuses fences lower than the highest it has seen.
 * - Writes arrive late, also those of holders that have died or lost their lease.
 * - `overtaken` counts the writes that a store without fences would have taken from a former holder.
 */
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import { Violation } from '../checkers/violation.ts'
import type { Verdict } from '../host/checkers/verdict.ts'
import type { Grants, Held } from './grants.ts'

export interface StoreDependencies {
  readonly timeline: Timeline
  readonly random: SeededRandom
  readonly verdict: Verdict
  readonly grants: Pick<Grants, 'isValid'>
  readonly overtaken: () => void
}

export class Store {
  readonly #dependencies: StoreDependencies
  /** The highest fence so far. */
  #fence = 0
  /** Every holder whose write was accepted, in order. */
  readonly #writers: Held['lease'][] = []
  #last = 0

  constructor(dependencies: StoreDependencies) {
    this.#dependencies = dependencies
  }

  write(held: Held): void {
    const { random, timeline, verdict } = this.#dependencies
    const lateMs = random.withProbability(0.2) ? random.between(0, 2000) : random.waiting(1)
    timeline.after(lateMs, () => verdict.guard(() => this.#arrive(held)))
  }

  /** What every store must do that honours fences. */
  refuses(fence: number): boolean {
    return fence < this.#fence
  }

  #arrive({ what, lease, life }: Held): void {
    const { fence } = lease
    if (fence < this.#last) this.#dependencies.overtaken()
    this.#last = fence
    if (this.refuses(fence)) {
      if (!this.#dependencies.grants.isValid({ lease })) return
      throw new Violation('K1', `the store refuses fence ${fence} of ${life.name}, which holds ${what}`)
    }
    this.#fence = Math.max(fence, this.#fence)
    if (this.#writers.at(-1) === lease) return
    if (this.#writers.some(each => each === lease || each.fence === fence))
      throw new Violation('K1', `${life.name} writes with fence ${fence} after the next holder of ${what}`)
    this.#writers.push(lease)
  }
}
