/** S2: a leader expires no session early, by its own clock and those of its predecessors. */
import type { Effect } from '../../../lib/core/effect.js'
import type { Input, Now } from '../../../lib/core/input.js'
import type { PeerId, SessionId } from '../../../lib/model/ids.js'
import type { SimulatedPeer } from '../world/simulated-peer.js'
import type { WorldObserver } from '../world/world.js'
import { type Committed, type Ledger, type LedgerListener, leads } from './ledger.js'
import type { Silences } from './silences.js'
import { Violation } from './violation.js'

export class SessionChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #timeouts = new Map<SessionId, number>()
  readonly #silences: Silences
  /** When each leader last heard of each session, by its own clock. */
  readonly #heard = new Map<PeerId, Map<SessionId, number>>()

  constructor(ledger: Ledger, silences: Silences) {
    this.#silences = silences
    this.#ledger = ledger
    ledger.world.observe(this)
    ledger.listen(this)
  }

  committed({ proposal: { txn } }: Committed): void {
    if (txn.kind === 'createSession') this.#timeouts.set(txn.session, txn.timeoutMs)
  }

  stepped(peer: SimulatedPeer, input: Input, { monotonic }: Now, effects: readonly Effect[]): void {
    const { status } = this.#ledger.record(peer.id)
    for (const effect of effects) {
      if (effect.kind !== 'append') continue
      for (const { session, cxid, txn } of effect.proposals) {
        if (txn.kind === 'closeSession' && cxid === 0 && status.role === 'leading')
          this.#expires(peer.id, session, monotonic)
      }
    }
    if (!leads(status)) {
      this.#heard.delete(peer.id)
      return
    }
    if (!this.#heard.has(peer.id)) this.#heard.set(peer.id, new Map())
    const heard = this.#heard.get(peer.id)!
    if (input.kind !== 'message') return
    const { message } = input
    if (message.kind === 'pong') for (const session of message.touched) heard.set(session, monotonic)
    else if (message.kind === 'request') heard.set(message.session, monotonic)
  }

  #expires(peer: PeerId, session: SessionId, monotonic: number): void {
    const timeoutMs = this.#timeouts.get(session) ?? 0
    const heardAt = this.#heard.get(peer)?.get(session)
    const silentMs = heardAt === undefined ? this.#silences.of(session) : monotonic - heardAt
    if (silentMs >= timeoutMs) return
    throw new Violation('S2', `peer ${peer} expires session ${session} after ${silentMs} ms of ${timeoutMs}`)
  }
}
