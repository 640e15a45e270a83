import type { PeerId } from '../../../../../lib/model/ids.ts'
import type { MovableAddress } from '../../../../../lib/start/own-network.ts'
import type { VirtualPeer } from '../../../../../lib/testing/virtual/virtual-peer.ts'

/** The address that a process has chosen. A story takes it away, and gives the machine another. */
export class VirtualAddress implements MovableAddress {
  isGone = false
  /** It is listed, and cannot be bound yet. */
  isTentative = false
  gained: PeerId | undefined
  /** The machine has got an address that the member may not take. */
  isInOtherNetwork = false
  readonly #machine: VirtualPeer

  constructor(machine: VirtualPeer) {
    this.#machine = machine
  }

  get current(): string {
    return `10.0.0.${this.#machine.addressNumber}`
  }

  isHeld(): boolean {
    return !this.isGone
  }

  hasGained(): boolean {
    return this.isInOtherNetwork || this.gained !== undefined
  }

  next(): string | undefined {
    return this.gained && `10.0.0.${this.gained}`
  }

  renew(): boolean {
    if (!this.isGone || this.gained === undefined) return !this.isGone
    this.#machine.addressNumber = this.gained
    this.gained = undefined
    this.isGone = false
    return true
  }
}
