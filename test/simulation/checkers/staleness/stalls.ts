/**
 * C20: after a stall, a peer does not call a state current that is older than what any client had seen when the stall
 * ended. It answers no read from such a state, except right behind a write of the same session.
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input, Now } from '../../../../lib/core/input.ts'
import type { ClientId, PeerId, SessionId } from '../../../../lib/model/ids.ts'
import { formatZxid, isAtMost, later, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import type { ClientEvent } from '../../world/simulated-client.ts'
import type { SimulatedPeer } from '../../world/simulated-peer.ts'
import type { WorldObserver } from '../../world/world.ts'
import type { Ledger } from '../ledger.ts'
import { Violation } from '../violation.ts'

const states: ReadonlySet<string> = new Set(['data', 'stat', 'children', 'acl'])

export class StallChecker implements WorldObserver {
  readonly #ledger: Ledger
  readonly #sessions = new Map<ClientId, SessionId>()
  /** The newest state that any client has seen. */
  #seen: Zxid = ZERO
  /** What each peer has to reach after its last stall. */
  readonly #floors = new Map<PeerId, Zxid>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  client(event: ClientEvent): void {
    if (event.kind === 'called') this.#sessions.set(event.call.attachment, event.call.session)
    if (event.kind === 'returned' && event.call.outcome?.kind === 'answered')
      this.#seen = later(this.#seen, event.call.outcome.zxid)
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    if (input.kind === 'stalled') this.#floors.set(peer.id, this.#seen)
    const floor = this.#floors.get(peer.id)
    if (floor === undefined) return
    const { status, replica } = peer.core!
    for (const effect of effects) {
      if (effect.kind !== 'reply' || isAtMost(floor, effect.zxid) || status.readOnly) continue
      const { response, client, zxid } = effect
      const isState = states.has(response.kind) || (response.kind === 'error' && response.code === 'NO_NODE')
      if (isState && this.#ledger.at(zxid)?.proposal.session !== this.#sessions.get(client))
        throw this.#violation(peer, `answers a read at ${formatZxid(zxid)}`, floor)
    }
    if (isAtMost(floor, replica.zxid)) this.#floors.delete(peer.id)
    else if (status.serving) throw this.#violation(peer, `serves the state at ${formatZxid(replica.zxid)}`, floor)
  }

  #violation({ id }: SimulatedPeer, does: string, floor: Zxid): Violation {
    return new Violation('C20', `peer ${id} ${does} after a stall, but a client had seen ${formatZxid(floor)} before`)
  }
}
