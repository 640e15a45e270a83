/**
 * The addresses that a newcomer knows at first hand: from discovery, and from the peers that have asked it.
 * - An address stays for a while, so one partial answer of discovery hides no peer.
 * - What other peers know is not kept. So the address of a peer that is gone for good dies out.
 */
import type { Clock } from '../../platform/clock.js'
import { SEEDS_MAX } from '../options/join-options.js'

const KEPT_MS = 30_000

export class Acquaintances {
  readonly #clock: Clock
  readonly #metAt = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get addresses(): readonly string[] {
    return [...this.#metAt.keys()]
  }

  /** Keeps one address more than the limit, so that a probe can detect that it is incomplete. */
  meet(address: string): void {
    if (this.#metAt.has(address) || this.#metAt.size <= SEEDS_MAX) this.#metAt.set(address, this.#clock.now())
  }

  forgetOld(): void {
    for (const [address, at] of this.#metAt) if (this.#clock.now() - at > KEPT_MS) this.#metAt.delete(address)
  }
}
