/**
 * S15: a lease ends before its session can expire, however soon the leader is replaced. Two bounds meet at a quarter
 * of a tick after a leader was established:
 * - No earlier leader renews a lease from a later time.
 * - That leader counts the timeout of no inherited session from an earlier time, less the silence that it may inherit.
 *   That is no more than the time since the lease was renewed, and a heartbeat less than silences.ts allows.
 * owners.ts checks the result (C16). Timeouts are rounded up to a tick, so most breaches of a bound do not show there.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId, SessionId } from '../../../lib/model/ids.ts'
import { heartbeatMs, leaseMs, type SessionRecord } from '../../../lib/model/tree/session-record.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Leadership, Ledger, LedgerListener } from './ledger.ts'
import type { Silences } from './silences.ts'
import { Violation } from './violation.ts'

/** How many times faster than another a clock may run (faults/clock-faults.ts). */
const DRIFT_RATIO_MAX = 4
/** Clocks are truncated to whole milliseconds. */
const ROUNDING_MS = 2

interface Takeover {
  readonly epoch: number
  /** The clock of each peer when the leader was established. */
  readonly clocks: ReadonlyMap<PeerId, number>
  /** For each session that it has inherited, the part of the timeout that must pass under this leader. */
  readonly inherited: ReadonlyMap<SessionId, number>
}

export class LeaseChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #silences: Silences
  readonly #marginMs: number
  /** The oldest first. */
  readonly #takeovers: Takeover[] = []
  /** The latest epoch that each peer has joined. Its status goes back if it loses its leader before NEWLEADER. */
  readonly #joined = new Map<PeerId, number>()
  #hasDrifted = false

  constructor(ledger: Ledger, silences: Silences) {
    this.#silences = silences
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
      inherited: new Map([...ref.sessions.all()].map(each => [each.session, each.timeoutMs - this.#silentMs(each)])),
    })
  }

  #silentMs({ session, timeoutMs }: SessionRecord): number {
    const { world } = this.#ledger
    // A touch that follows a relayed one within the margin is not relayed.
    let silentMs = this.#silences.of(session) + this.#marginMs - heartbeatMs(timeoutMs)
    for (const { embedded, attached, session: held, peer } of world.clients.all) {
      if (!embedded || !attached || held?.id !== session || !peer?.core?.replica.sessions.has(session)) continue
      const now = peer.clock.monotonic(world.now)
      const renewedAt = (peer.core.heldUntil(session, now) ?? Number.NEGATIVE_INFINITY) - leaseMs(held.timeoutMs)
      silentMs = Math.min(silentMs, (now - renewedAt + ROUNDING_MS) * (this.#hasDrifted ? DRIFT_RATIO_MAX : 1))
    }
    return Math.max(0, silentMs)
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
    const leftMs = takeover?.inherited.get(session)
    if (leftMs === undefined) return
    const ledMs = monotonic - takeover!.clocks.get(leader)!
    if (ledMs < leftMs + this.#marginMs)
      throw new Violation(
        'S15',
        `peer ${leader} expires session ${session} with ${leftMs} ms left after leading ${ledMs} ms`,
      )
  }
}
