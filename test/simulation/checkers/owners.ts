/** S6, C16: which peer owns a session, and until when that peer may treat the session as alive. */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { LinkId, PeerId, SessionId } from '../../../lib/model/ids.ts'
import { formatZxid } from '../../../lib/model/zxid.ts'
import type { SimulatedClient } from '../world/simulated-client.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { type Committed, type Ledger, type LedgerListener, leads } from './ledger.ts'
import { Violation } from './violation.ts'

/** The clocks of all peers when a leader last heard of a session, by peer id. */
type Clocks = readonly number[]

/** How a leader measures the silence of sessions. */
interface Counting {
  /**
   * For each session, the clocks when the leader last heard of it. Under `undefined`, those at the start of the
   * leadership.
   */
  readonly since: Map<SessionId | undefined, Clocks>
  /** Sessions whose end the leader has proposed. Later messages do not keep them alive. */
  readonly ending: Set<SessionId>
}

/** A session that has expired before its client's peer could know. */
interface Late {
  readonly client: SimulatedClient
  readonly session: SessionId
  /** When the peer took its first step after that. At any later step the client must have given the session up. */
  steppedAt: number | undefined
}

export class OwnerChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #links = new Map<LinkId, PeerId>()
  /** For each leader, the peer at which it last revalidated each session. A new leadership starts without owners. */
  readonly #owners = new Map<PeerId, Map<SessionId, PeerId>>()
  readonly #counting = new Map<PeerId, Counting>()
  /** By zxid, the time from which the proposer of an expiry measured the silence. A later leader may commit it. */
  readonly #expiries = new Map<string, Clocks>()
  #late: Late[] = []

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
    ledger.listen(this)
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    if (input.kind === 'linked') this.#links.set(input.link, input.peer)
    if (this.#late.length > 0) this.#hasStepped(peer)
    const { status } = this.#ledger.record(peer.id)
    if (!leads(status)) {
      this.#owners.delete(peer.id)
      this.#counting.delete(peer.id)
      return
    }
    this.#counts(peer.id, input, effects)
    const owners = this.#owners.get(peer.id) ?? new Map<SessionId, PeerId>()
    this.#owners.set(peer.id, owners)
    if (input.kind === 'message' && input.message.kind === 'request') {
      this.#requested(peer, input.message.session, this.#links.get(input.link)!, owners, effects)
    }
    for (const effect of effects) {
      if (effect.kind === 'send' && effect.message.kind === 'revalidated' && effect.message.valid)
        owners.set(effect.message.session, this.#links.get(effect.link)!)
      else if (effect.kind === 'attached') owners.set(effect.session, peer.id)
    }
  }

  /** S6: a request through the former peer of a session has no effect. */
  #requested(
    peer: SimulatedPeer,
    session: SessionId,
    from: PeerId,
    owners: ReadonlyMap<SessionId, PeerId>,
    effects: readonly Effect[],
  ): void {
    const owner = owners.get(session)
    if (owner === undefined || owner === from) return
    const taken = effects.some(
      effect => effect.kind === 'append' && effect.proposals.some(each => each.session === session),
    )
    if (taken)
      throw new Violation('S6', `peer ${peer.id} takes a write of session ${session} via ${from}, but ${owner} owns it`)
  }

  #counts(leader: PeerId, input: Input, effects: readonly Effect[]): void {
    let counting = this.#counting.get(leader)
    if (counting === undefined) {
      counting = { since: new Map([[undefined, this.#clocks()]]), ending: new Set() }
      this.#counting.set(leader, counting)
    }
    const { since, ending } = counting
    for (const effect of effects)
      if (effect.kind === 'append')
        for (const { cxid, txn, zxid } of effect.proposals) {
          if (txn.kind !== 'closeSession' || cxid !== 0) continue
          ending.add(txn.session)
          this.#expiries.set(formatZxid(zxid), since.get(txn.session) ?? since.get(undefined)!)
        }
    if (input.kind !== 'message') return
    const { message } = input
    const heard = message.kind === 'pong' ? message.touched : message.kind === 'request' ? [message.session] : []
    if (heard.length === 0) return
    const clocks = this.#clocks()
    for (const session of heard) if (!ending.has(session)) since.set(session, clocks)
  }

  #clocks(): Clocks {
    const { peers, now } = this.#ledger.world
    const clocks: number[] = []
    for (const { id, clock } of peers.values()) clocks[id] = clock.monotonic(now)
    return clocks
  }

  /**
   * C16: a session that has ended has no owner. Requests for it fail with an error txn, whichever peer forwards them.
   * An embedded client gives its session up before the ensemble expires it. This holds while its peer's clock has not
   * run slower than the leader's since the leader last heard of the session.
   * If the peer's alarm is late, its step is slow or it is paused, the client gives the session up with the peer's next
   * step.
   */
  committed({ proposal: { session, cxid, txn, zxid } }: Committed): void {
    if (txn.kind !== 'closeSession') return
    for (const owners of this.#owners.values()) owners.delete(session)
    if (cxid !== 0) return
    const leader = this.#ledger.leaderships.get(zxid.epoch)!.leader
    for (const client of this.#ledger.world.clients.all) {
      if (!client.embedded || !client.attached || client.session?.id !== session) continue
      if (!client.peer?.isUp || this.#isSlower(client.peer.id, leader, this.#expiries.get(formatZxid(zxid)))) continue
      if (client.peer.isBehind) {
        this.#late.push({ client, session, steppedAt: undefined })
        continue
      }
      throw new Violation(
        'C16',
        `${client.name} on peer ${client.peer.id} treats the expired session ${session} as alive`,
      )
    }
  }

  #isSlower(owner: PeerId, leader: PeerId, since: Clocks | undefined): boolean {
    if (since === undefined) return false
    const now = this.#clocks()
    const passed = (id: PeerId) => now[id]! - since[id]!
    // Both are truncated to whole milliseconds.
    return passed(owner) + 2 < passed(leader)
  }

  #hasStepped(peer: SimulatedPeer): void {
    const { now } = this.#ledger.world
    for (const late of this.#late) {
      const { client, session } = late
      if (client.peer !== peer || client.session?.id !== session || !client.attached) continue
      if (late.steppedAt === undefined) late.steppedAt = now
      else if (late.steppedAt < now)
        throw new Violation(
          'C16',
          `${client.name} on peer ${peer.id} still treats the expired session ${session} as alive`,
        )
    }
    this.#late = this.#late.filter(
      ({ client, session }) => client.attached && client.session?.id === session && client.peer?.isUp,
    )
  }
}
