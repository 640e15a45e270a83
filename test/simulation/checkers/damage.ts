/**
 * D3, E7: what a damaged peer may do.
 * - It has no vote, acknowledges nothing and serves no client.
 * - It counts as repaired only when it has all entries again that it had acknowledged and that were committed when its
 *   repair began.
 * - Entries committed during the repair had a quorum without it.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { LinkId, PeerId } from '../../../lib/model/ids.ts'
import { formatZxid, isAtMost } from '../../../lib/model/zxid.ts'
import type { DiskChange } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { type Ledger, lostTo } from './ledger.ts'
import { Violation } from './violation.ts'

export class DamageChecker implements WorldObserver {
  readonly #ledger: Ledger
  /** Links on which a peer has introduced itself as an observer. Its promises there do not count. */
  readonly #asObserver = new Set<LinkId>()

  /** The length of the committed sequence when a damaged peer last requested its repair. */
  readonly #committedBefore = new Map<PeerId, number>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  performed(peer: SimulatedPeer, effect: Effect): void {
    if (effect.kind === 'send' && effect.message.kind === 'learnerInfo' && effect.message.role === 'observer') {
      this.#asObserver.add(effect.link)
      this.#committedBefore.set(peer.id, this.#ledger.chain.length)
    }
    if (peer.disk.lost === undefined) return
    if (effect.kind === 'reply' || (effect.kind === 'statusChanged' && effect.status.serving))
      throw new Violation('D3', `peer ${peer.id} is damaged and serves clients (${effect.kind})`)
    if (effect.kind !== 'send') return
    const { message } = effect
    const votes =
      (message.kind === 'notification' && message.role !== 'repairing' && message.role !== 'observing') ||
      (message.kind === 'learnerInfo' && message.role === 'participant') ||
      (message.kind === 'ackEpoch' && message.counted && !this.#asObserver.has(effect.link))
    if (votes) throw new Violation('E7', `peer ${peer.id} is damaged and votes: ${JSON.stringify(message)}`)
    if (message.kind === 'ackNewLeader' || message.kind === 'ack')
      throw new Violation('E7', `peer ${peer.id} is damaged and acknowledges: ${JSON.stringify(message)}`)
  }

  diskChanged(peer: SimulatedPeer, change: DiskChange): void {
    if (change.kind !== 'repaired') return
    const before = this.#committedBefore.get(peer.id)!
    for (const [index, { proposal }] of this.#ledger.chain.entries()) {
      const { zxid } = proposal
      if (!lostTo(change.lost, zxid) || (isAtMost(zxid, peer.disk.last) && peer.disk.covers(zxid))) continue
      if (index >= before && this.#ledger.isDurableAtQuorum(zxid, peer.id)) continue
      throw new Violation('D3', `peer ${peer.id} counts as repaired without ${formatZxid(zxid)}, which it had`)
    }
  }
}
