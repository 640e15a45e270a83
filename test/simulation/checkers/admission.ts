/**
 * Z29 while members change: a peer with an empty disk may be a voter in a list that this leader has never seen.
 * So an established leader gives it history only when a quorum has answered a ping that was sent after the peer came.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { LinkId, PeerId } from '../../../lib/model/ids.ts'
import { storedVoterSets } from '../../../lib/model/messages/log-summary.ts'
import { isQuorumOf } from '../faults/quorum.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

interface PendingLearner {
  readonly id: PeerId
  readonly leader: PeerId
  /** The last ping before the peer connected, and the peers that have answered a later one. */
  readonly ping: number
  readonly answered: PeerId[]
}

export class AdmissionChecker implements WorldObserver {
  readonly #ledger: Ledger
  readonly #remotes = new Map<LinkId, PeerId>()
  readonly #pings = new Map<PeerId, number>()
  /** Empty peers that no quorum has confirmed yet, by the leader's link to them. */
  readonly #waiting = new Map<LinkId, PendingLearner>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  /** A single voter leads again in its first step, and counts its pings from the beginning. */
  started({ id }: SimulatedPeer): void {
    this.#pings.delete(id)
  }

  stepped({ id }: SimulatedPeer, input: Input): void {
    if (input.kind === 'linked') this.#remotes.set(input.link, input.peer)
    if (input.kind === 'unlinked') this.#waiting.delete(input.link)
    const { role, phase } = this.#ledger.record(id).status
    if (role !== 'leading') this.#pings.delete(id)
    if (role !== 'leading' || phase !== 'broadcast') return
    const message = input.kind === 'message' ? input.message : undefined
    const from = input.kind === 'message' ? this.#remotes.get(input.link)! : id
    const isLogged = this.#ledger.listOf(id).version.epoch > 0
    if (input.kind === 'message' && message?.kind === 'learnerInfo' && isLogged && this.#isNew(from, message))
      this.#waiting.set(input.link, { id: from, leader: id, ping: this.#pings.get(id) ?? 0, answered: [id] })
    for (const [link, each] of this.#waiting) {
      if (each.leader !== id) continue
      if (message?.kind === 'pong' && message.number > each.ping && from !== each.id) each.answered.push(from)
      if (isQuorumOf(this.#ledger.listOf(id), each.answered)) this.#waiting.delete(link)
    }
  }

  /** An initial voter has accepted no epoch either, but its disk has the bootstrap marker. */
  #isNew(id: PeerId, { acceptedEpoch }: { readonly acceptedEpoch: number }): boolean {
    const { disk } = this.#ledger.world.peer(id)
    return acceptedEpoch === 0 && storedVoterSets(disk.epochs) === undefined && disk.wiped !== undefined
  }

  performed({ id }: SimulatedPeer, effect: Effect): void {
    if (effect.kind === 'send' && effect.message.kind === 'ping') this.#pings.set(id, effect.message.number)
    if (effect.kind !== 'sendSnapshot' && !(effect.kind === 'send' && effect.message.kind === 'diff')) return
    const waiting = this.#waiting.get(effect.link)
    if (waiting !== undefined)
      throw new Violation(
        'Z29',
        `peer ${id} admits the wiped peer ${waiting.id}, confirmed only by ${waiting.answered}`,
      )
  }
}
