/**
 * S2: the most silence that a new leader may count against a session. That is the time in which any peer has led, by
 * its own clock, since the last touch that a quorum must know of. A quorum knows of a touch once its leader has sent a
 * ping, then a proposal, and that proposal has committed.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId, SessionId } from '../../../lib/model/ids.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { zxidKey } from '../world/zxid-key.ts'
import { type Committed, type Ledger, type LedgerListener, leads } from './ledger.ts'

/** The total time under leaders at each touch. */
type Touches = Map<SessionId, number>

interface Leading {
  readonly epoch: number
  steppedAt: number
  heard: Touches
  pinged: Touches
}

export class Silences implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #leading = new Map<PeerId, Leading>()
  /** By the zxid of the proposal that followed them. */
  readonly #proposed = new Map<number, Touches>()
  readonly #known: Touches = new Map()
  #ledMs = 0

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
    ledger.listen(this)
  }

  /** Milliseconds. */
  of(session: SessionId): number {
    return this.#ledMs - (this.#known.get(session) ?? 0)
  }

  committed({ proposal: { zxid } }: Committed): void {
    for (const [session, at] of this.#proposed.get(zxidKey(zxid)) ?? [])
      this.#known.set(session, Math.max(at, this.#known.get(session) ?? 0))
    this.#proposed.delete(zxidKey(zxid))
  }

  stepped({ id }: SimulatedPeer, input: Input, { monotonic }: Now, effects: readonly Effect[]): void {
    const { status } = this.#ledger.record(id)
    let leading = this.#leading.get(id)
    this.#ledMs += Math.max(0, monotonic - (leading?.steppedAt ?? monotonic))
    if (!leads(status)) return void this.#leading.delete(id)
    if (leading?.epoch !== status.epoch) {
      leading = { epoch: status.epoch, steppedAt: monotonic, heard: new Map(), pinged: new Map() }
      this.#leading.set(id, leading)
    }
    leading.steppedAt = monotonic
    for (const effect of effects) this.#emitted(leading, effect)
    if (input.kind !== 'message' || input.message.kind !== 'pong') return
    for (const session of input.message.touched) leading.heard.set(session, this.#ledMs)
  }

  #emitted(leading: Leading, effect: Effect): void {
    if (effect.kind === 'send' && effect.message.kind === 'ping') {
      for (const [session, at] of leading.heard) leading.pinged.set(session, at)
      leading.heard = new Map()
    } else if (effect.kind === 'append') {
      for (const { txn } of effect.proposals)
        if (txn.kind === 'createSession') leading.pinged.set(txn.session, this.#ledMs)
      this.#proposed.set(zxidKey(effect.proposals[0]!.zxid), leading.pinged)
      leading.pinged = new Map()
    }
  }
}
