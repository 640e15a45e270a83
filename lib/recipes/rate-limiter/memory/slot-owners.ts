/**
 * Which instance counts a slot, as one instance sees it: the reachable one with the highest hash for that slot.
 * If an instance joins or leaves, only its own slots change their owner (rendezvous hashing).
 */
import { hashOf } from './key-counts.ts'

/**
 * Each instance announces its states in this order, and waits until all others know one before it goes on.
 *
 * | state | it gets questions | it gets keys |
 * | --- | --- | --- |
 * | `joining` | and holds them | no |
 * | `joined` | and decides each, once its key has arrived | yes |
 * | `stopping` | and sends each on, once its key has left | no |
 * | `stopped` | no | no |
 */
export const STATES = ['joining', 'joined', 'stopping', 'stopped'] as const
export type State = (typeof STATES)[number]

export class SlotOwners {
  readonly #own: string
  readonly #candidates: readonly string[]
  readonly #bySlot = new Map<number, string>()

  /** @param own the owner if no candidate is left */
  constructor(own: string, candidates: readonly string[]) {
    this.#own = own
    this.#candidates = candidates
  }

  of(slot: number, skipped: readonly string[]): string {
    let owner = this.#bySlot.get(slot)
    if (owner === undefined) {
      owner = this.#highest(slot, [])
      this.#bySlot.set(slot, owner)
    }
    return skipped.includes(owner) ? this.#highest(slot, skipped) : owner
  }

  #highest(slot: number, skipped: readonly string[]): string {
    let [owner, highest] = [this.#own, -1]
    for (const id of this.#candidates) {
      const hash = skipped.includes(id) ? -2 : hashOf(id, slot)
      if (hash > highest || (hash === highest && id > owner)) [owner, highest] = [id, hash]
    }
    return owner
  }
}
