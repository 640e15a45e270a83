/**
 * Z29: a voter whose disk is new or was wiped does not count until an established leader has synchronised it.
 * - A leader sends its history only on the promises of a quorum that all held at one moment.
 * - Each promise is on a disk with a history, or with the bootstrap marker.
 * - Only an established leader gives an empty disk its first history.
 * - A disk that replaces one lost after the first commit never gets the bootstrap marker.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Epochs } from '../../../lib/model/messages/log-summary.ts'
import { storedVoterSets } from '../../../lib/model/messages/log-summary.ts'
import { sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import { isQuorumOf } from '../faults/quorum.ts'
import type { DiskChange } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

/** A promise on a disk with a history, or with the bootstrap marker. It ends when the disk is lost. */
interface Promised {
  readonly voter: PeerId
  readonly from: number
  until: number
}

export class EmptyDiskChecker implements WorldObserver {
  readonly #ledger: Ledger
  /** The promises of each epoch. */
  readonly #promises = new Map<number, Promised[]>()
  /** The last leadership of each peer that was checked. */
  readonly #checked = new Map<PeerId, { readonly life: number; readonly epoch: number }>()
  /**
   * Epochs that began when no voter had any history. A slow disk may store its first history from one of them later.
   */
  readonly #firstStarts = new Set<number>()
  /** Voters whose disks were lost after the first commit. */
  readonly #latecomers = new Set<PeerId>()
  #moment = 0

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  diskChanged({ id }: SimulatedPeer, change: DiskChange): void {
    if (change.kind !== 'epochs') return
    const { epochs, before } = change
    if (isInitialVoter(epochs) && !isInitialVoter(before) && this.#latecomers.has(id))
      throw new Violation('Z29', `the wiped disk of peer ${id} got the mark of the first start`)
    if (epochs.accepted > before.accepted && (before.current > 0 || isInitialVoter(before)))
      this.#of(epochs.accepted).push({ voter: id, from: this.#moment++, until: Number.POSITIVE_INFINITY })
    const isFirst = before.current === 0 && !isInitialVoter(before) && epochs.current > 0
    if (!isFirst || this.#isFirstStart) return
    if (this.#firstStarts.has(epochs.current)) return
    const leadership = this.#ledger.leaderships.get(epochs.current)
    // This includes a disk under repair, whose repair ends with the next write.
    if (leadership?.establishedAt === undefined)
      throw new Violation('Z29', `peer ${id} took the history of epoch ${epochs.current} before it was established`)
  }

  wiped({ id }: SimulatedPeer): void {
    if (this.#ledger.chain.length > 0) this.#latecomers.add(id)
    for (const promises of this.#promises.values())
      for (const each of promises) if (each.voter === id) each.until = Math.min(each.until, this.#moment++)
  }

  stepped(peer: SimulatedPeer, _input: Input, _now: Now, _effects: readonly Effect[]): void {
    const { status } = this.#ledger.record(peer.id)
    if (status.role !== 'leading' || status.phase === 'discovery') return
    const checked = this.#checked.get(peer.id)
    if (checked?.life === peer.life && checked.epoch === status.epoch) return
    this.#checked.set(peer.id, { life: peer.life, epoch: status.epoch })
    if (this.#isFirstStart) {
      this.#firstStarts.add(status.epoch)
      return
    }
    const promises = this.#of(status.epoch)
    let vouching = new Set<PeerId>()
    const list = this.#ledger.listOf(peer.id)
    const isQuorum = (ids: ReadonlySet<PeerId>) => isQuorumOf(list, [...ids])
    for (const { from } of promises) {
      const held = promises.filter(each => each.from <= from && from < each.until)
      const voters = new Set(held.map(each => each.voter))
      if (isQuorum(voters) || (voters.size > vouching.size && !isQuorum(vouching))) vouching = voters
    }
    if (!vouching.has(peer.id) || !isQuorum(vouching))
      throw new Violation(
        'Z29',
        `peer ${peer.id} leads epoch ${status.epoch} with promises only from ${[...vouching]}: an empty disk counts`,
      )
  }

  get #isFirstStart(): boolean {
    const { chain, world } = this.#ledger
    return chain.length === 0 && world.voterIds().every(id => sameZxid(world.peer(id).disk.last, ZERO))
  }

  #of(epoch: number): Promised[] {
    const promises = this.#promises.get(epoch) ?? []
    this.#promises.set(epoch, promises)
    return promises
  }
}

/** The disk has the bootstrap marker, and no history yet. */
function isInitialVoter(epochs: Epochs): boolean {
  return epochs.current === 0 && storedVoterSets(epochs) !== undefined
}
