/**
 * S15: a lease ends before its session can expire, however soon the leader is replaced. Two bounds meet at a quarter
 * of a tick after a leader was established:
 * - No earlier leader renews a lease from a later time.
 * - That leader counts the timeout of no inherited session from an earlier time.
 * owners.ts checks the result (C16). Timeouts are rounded up to a tick, so most breaches of a bound do not show there.
 */
import type { Effect } from '../../../lib/core/effect.js'
import type { Input, Now } from '../../../lib/core/input.js'
import type { PeerId, SessionId } from '../../../lib/model/ids.js'
import { leaseMs } from '../../../lib/model/tree/session-record.js'
import type { SimulatedPeer } from '../world/simulated-peer.js'
import type { WorldObserver } from '../world/world.js'
import type { Leadership, Ledger, LedgerListener } from './ledger.js'
import { Violation } from './violation.js'

/** How many times faster than another a clock may run (faults/clock-faults.ts). */
const DRIFT_RATIO_MAX = 4
/** Clocks are truncated to whole milliseconds. */
const ROUNDING_MS = 2

interface Takeover {
  readonly epoch: number
  /** The clock of each peer when the leader was established. */
  readonly clocks: ReadonlyMap<PeerId, number>
  /** The timeouts of the sessions that it has inherited. */
  readonly inherited: ReadonlyMap<SessionId, number>
}

export class LeaseChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #marginMs: number
  /** The oldest first. */
  readonly #takeovers: Takeover[] = []
  /** The latest epoch that each peer has joined. Its status goes back if it loses its leader before NEWLEADER. */
  readonly #joined = new Map<PeerId, number>()
  #hasDrifted = false

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    this.#marginMs = ledger.world.protocol.tickMs / 4
    ledger.world.observe(this)
    ledger.listen(this)
  }

  established({ epoch }: Leadership): void {
    const { world, ref } = this.#ledger
    this.#takeovers.push({
      epoch,
      clocks: new Map([...world.peers.values()].map(({ id, clock }) => [id, clock.monotonic(world.now)])),
      inherited: new Map([...ref.sessions.all()].map(({ session, timeoutMs }) => [session, timeoutMs])),
    })
  }

  stepped(peer: SimulatedPeer, _input: Input, { monotonic }: Now, effects: readonly Effect[]): void {
    this.#hasDrifted ||= peer.clock.rate !== 1
    const { role, epoch } = this.#ledger.record(peer.id).status
    const joined = Math.max(epoch, this.#joined.get(peer.id) ?? 0)
    this.#joined.set(peer.id, joined)
    if (joined < (this.#ledger.established?.epoch ?? 0)) this.#renewals(peer, joined, monotonic)
    if (role !== 'leading') return
    for (const effect of effects) {
      if (effect.kind !== 'append') continue
      for (const { cxid, txn } of effect.proposals)
        if (txn.kind === 'closeSession' && cxid === 0) this.#expires(peer.id, epoch, txn.session, monotonic)
    }
  }

  #renewals(peer: SimulatedPeer, epoch: number, monotonic: number): void {
    const { world, ref } = this.#ledger
    const successor = this.#takeovers.find(each => each.epoch > epoch)!
    const marginMs = this.#marginMs * (this.#hasDrifted ? DRIFT_RATIO_MAX : 1) + ROUNDING_MS
    for (const { name, embedded, attached, session, peer: at } of world.clients.all) {
      if (at !== peer || !embedded || !attached || !successor.inherited.has(session!.id)) continue
      // Until this peer has applied its createSession, a session is local here, and has no lease.
      if (!ref.sessions.has(session!.id) || !peer.core!.replica.sessions.has(session!.id)) continue
      const until = peer.core!.heldUntil(session!.id, monotonic) ?? Number.NEGATIVE_INFINITY
      const afterMs = until - leaseMs(session!.timeoutMs) - successor.clocks.get(peer.id)!
      if (afterMs > marginMs)
        throw new Violation(
          'S15',
          `peer ${peer.id} of epoch ${epoch} renews the lease of ${name} from ${afterMs} ms after epoch ${successor.epoch} was established`,
        )
    }
  }

  #expires(leader: PeerId, epoch: number, session: SessionId, monotonic: number): void {
    const takeover = this.#takeovers.findLast(each => each.epoch === epoch)
    const timeoutMs = takeover?.inherited.get(session)
    if (timeoutMs === undefined) return
    const ledMs = monotonic - takeover!.clocks.get(leader)!
    if (ledMs < timeoutMs + this.#marginMs)
      throw new Violation(
        'S15',
        `peer ${leader} expires session ${session} of ${timeoutMs} ms after leading ${ledMs} ms`,
      )
  }
}
