/** S2: a leader expires no session early, by its own clock and those of its predecessors. */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { LinkId, PeerId, SessionId } from '../../../lib/model/ids.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { type Committed, type Ledger, type LedgerListener, leads } from './ledger.ts'
import type { Silences } from './silences.ts'
import { Violation } from './violation.ts'

/** By the leader's own clock. */
interface Leading {
  readonly since: number
  /** When each session was last heard of. An inherited silence puts that before `since`. */
  readonly heardAt: Map<SessionId, number>
  /** The links that it has closed. It drops the messages that had arrived on them. */
  readonly closed: Set<LinkId>
}

export class SessionChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #silences: Silences
  readonly #timeouts = new Map<SessionId, number>()
  readonly #leading = new Map<PeerId, Leading>()

  constructor(ledger: Ledger, silences: Silences) {
    this.#ledger = ledger
    this.#silences = silences
    ledger.world.observe(this)
    ledger.listen(this)
  }

  committed({ proposal: { txn } }: Committed): void {
    if (txn.kind === 'createSession') this.#timeouts.set(txn.session, txn.timeoutMs)
  }

  stepped(peer: SimulatedPeer, input: Input, { monotonic }: Now, effects: readonly Effect[]): void {
    const { status } = this.#ledger.record(peer.id)
    if (leads(status) && !this.#leading.has(peer.id)) {
      const inherited = [...this.#timeouts.keys()].map(id => [id, monotonic - this.#silences.of(id)] as const)
      this.#leading.set(peer.id, { since: monotonic, heardAt: new Map(inherited), closed: new Set() })
    }
    for (const effect of effects) {
      if (effect.kind !== 'append') continue
      for (const { session, cxid, txn } of effect.proposals) {
        if (txn.kind === 'closeSession' && cxid === 0 && status.role === 'leading')
          this.#expires(peer.id, session, monotonic)
      }
    }
    if (!leads(status)) return void this.#leading.delete(peer.id)
    const { heardAt, closed } = this.#leading.get(peer.id)!
    const isHeard = input.kind === 'message' && !closed.has(input.link)
    for (const effect of effects) if (effect.kind === 'disconnect') closed.add(effect.link)
    if (!isHeard) return
    const { message } = input
    if (message.kind === 'pong') for (const session of message.touched) heardAt.set(session, monotonic)
    else if (message.kind === 'request') heardAt.set(message.session, monotonic)
  }

  #expires(peer: PeerId, session: SessionId, monotonic: number): void {
    const timeoutMs = this.#timeouts.get(session) ?? 0
    const leading = this.#leading.get(peer)
    const silentMs = monotonic - (leading?.heardAt.get(session) ?? leading?.since ?? monotonic)
    if (silentMs >= timeoutMs) return
    throw new Violation('S2', `peer ${peer} expires session ${session} after ${silentMs} ms of ${timeoutMs}`)
  }
}
