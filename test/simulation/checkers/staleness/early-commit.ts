/**
 * Z34: what an early commit must not change. Z21 checks that it is a commit (broadcast.ts).
 * - C20: UPTODATE covers what any client had seen when the learner acknowledged NEWLEADER.
 * - Z28: no follower commits a change of the members before its leader.
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input } from '../../../../lib/core/input.ts'
import type { LinkId } from '../../../../lib/model/ids.ts'
import type { PeerMessage } from '../../../../lib/model/messages/messages.ts'
import { formatZxid, isAfter, isAtMost, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import type { ClientEvent } from '../../world/simulated-client.ts'
import type { SimulatedPeer } from '../../world/simulated-peer.ts'
import type { WorldObserver } from '../../world/world.ts'
import type { Ledger } from '../ledger.ts'
import { Violation } from '../violation.ts'

/** A state that a client has seen. */
interface Seen {
  readonly zxid: Zxid
  /** The latest one that had a serving leader. That may have committed entries of an earlier epoch. */
  readonly epoch: number
}

const NOTHING: Seen = { zxid: ZERO, epoch: 0 }

/** The leader's end of a link. */
interface LinkState {
  committed: Zxid
  seenAtNewLeader: Seen
}

export class EarlyCommitChecker implements WorldObserver {
  readonly #ledger: Ledger
  readonly #links = new Map<LinkId, LinkState>()
  /** The newest state that any client has seen. */
  #seen = NOTHING
  #servedEpoch = 0

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  client(event: ClientEvent): void {
    if (event.kind !== 'returned' || event.call.outcome?.kind !== 'answered') return
    const { zxid } = event.call.outcome
    if (isAfter(zxid, this.#seen.zxid)) this.#seen = { zxid, epoch: Math.max(zxid.epoch, this.#servedEpoch) }
  }

  stepped(_peer: SimulatedPeer, input: Input): void {
    if (input.kind === 'linked') this.#links.set(input.link, { committed: ZERO, seenAtNewLeader: NOTHING })
    else if (input.kind === 'message') this.#received(this.#links.get(input.link), input.message)
  }

  performed(peer: SimulatedPeer, effect: Effect): void {
    if (effect.kind === 'send') this.#sent(peer, this.#links.get(effect.link)!, effect.message)
    if (effect.kind === 'statusChanged' && effect.status.role === 'leading' && effect.status.serving)
      this.#servedEpoch = Math.max(this.#servedEpoch, effect.status.epoch)
  }

  #received(link: LinkState | undefined, message: PeerMessage): void {
    if (link === undefined) return
    if (message.kind === 'ackNewLeader') link.seenAtNewLeader = this.#seen
  }

  #sent(peer: SimulatedPeer, link: LinkState, message: PeerMessage): void {
    const { epoch } = this.#ledger.record(peer.id).status
    const covers = ({ zxid: seen, epoch: seenIn }: Seen, what: string): void => {
      // A later leader has deposed this one (Z33).
      if (seenIn > epoch || isAtMost(seen, link.committed)) return
      const at = formatZxid(link.committed)
      throw new Violation('C20', `peer ${peer.id} sends ${what} at ${at}, but a client had seen ${formatZxid(seen)}`)
    }
    if (message.kind === 'commit') link.committed = message.zxid
    else if (message.kind === 'inform') link.committed = message.proposal.zxid
    else if (message.kind === 'upToDate') {
      link.committed = message.committed
      covers(link.seenAtNewLeader, 'UPTODATE')
    } else if (message.kind === 'leaderAck') {
      const list = this.#ledger.world.lists.at(message.zxid)
      if (isAfter(list.zxid, message.committed))
        throw new Violation('Z28', `peer ${peer.id} lets a follower commit the list of ${formatZxid(list.zxid)} early`)
    }
  }
}
