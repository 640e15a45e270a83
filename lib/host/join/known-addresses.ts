/**
 * The addresses that a joining peer knows directly: from discovery, and from the peers that have contacted it.
 * - An address is kept for a while, so one partial answer of discovery hides no peer.
 * - Addresses that other peers report are not kept, so the address of a peer that is gone eventually expires.
 */

import { ADDRESS_KEPT_MS } from '../../model/timing.js'
import type { Clock } from '../../platform/clock.js'
import { SEEDS_MAX } from '../options/join-options.js'
import { compareAddresses } from './peer-query.js'

export class KnownAddresses {
  readonly #clock: Clock
  readonly #seenAt = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get addresses(): readonly string[] {
    return [...this.#seenAt.keys()].sort(compareAddresses)
  }

  /** Keeps one address more than the limit, so that a query can detect that it is incomplete. */
  add(address: string): void {
    if (this.#seenAt.has(address) || this.#seenAt.size <= SEEDS_MAX) this.#seenAt.set(address, this.#clock.now())
  }

  forgetOld(): void {
    for (const [address, at] of this.#seenAt) if (this.#clock.now() - at > ADDRESS_KEPT_MS) this.#seenAt.delete(address)
  }
}
