/**
 * Which peers may link while members change, and which inputs their cores get.
 * - Peers with different lists link only if one of them knows that a logged list is committed.
 * - The other one knows it from then on. Its core is notified of that before it is notified of the link.
 * - That knowledge is on the disk of the peer, and is lost with it.
 * Mirrors host/links/links.ts and host/links/known-members.ts.
 */
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import { describeList } from '../world/member-lists.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World, WorldObserver } from '../world/world.ts'

export class LinkRule implements WorldObserver {
  /** Peers that know of a committed list. */
  readonly knowing = new Set<PeerId>()
  /** Peers whose cores were notified of it since their start. */
  readonly #notified = new Set<PeerId>()

  constructor(world: World) {
    world.observe(this)
    world.network.shakesHands = (a, b) => this.#shakeHands(world.peer(a), world.peer(b))
  }

  started({ id, options }: SimulatedPeer): void {
    this.#notified.delete(id)
    if (!sameZxid(options.config.version, ZERO)) this.#knows(id)
  }

  statusChanged({ id }: SimulatedPeer, { appliedList }: PeerStatus): void {
    if (!sameZxid(appliedList.version, ZERO)) this.#knows(id)
  }

  wiped({ id }: SimulatedPeer): void {
    this.knowing.delete(id)
  }

  #knows(id: PeerId): void {
    this.knowing.add(id)
    this.#notified.add(id)
  }

  /** Peers with equal lists exchange nothing, which is the least that the core may expect. */
  #shakeHands(a: SimulatedPeer, b: SimulatedPeer): boolean {
    if (describeList(a.options.config) === describeList(b.options.config)) return true
    if (!this.knowing.has(a.id) && !this.knowing.has(b.id)) return false
    for (const peer of [a, b]) {
      if (this.#notified.has(peer.id)) continue
      this.#knows(peer.id)
      peer.receive({ kind: 'listCommitted' })
    }
    // Either may have crashed in that step.
    return a.isUp && b.isUp
  }
}
