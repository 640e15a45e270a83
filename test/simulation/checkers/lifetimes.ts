/**
 * C10, C13, L2: the leader removes only containers and TTL znodes that are expired and have no children. None of those
 * is left at the end.
 * The leader's own monotonic clock counts, from the last change that the leader applied to the znode, or from its own
 * start.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId, SessionId } from '../../../lib/model/ids.ts'
import { formatZxid } from '../../../lib/model/zxid.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { zxidKey } from '../world/zxid-key.ts'
import { isMortal, type ModelTree, type ModelZnode, ttlOf } from './calls/model-tree.ts'
import type { Committed, Ledger, LedgerListener, PeerRecord } from './ledger.ts'
import { Violation } from './violation.ts'

/** The session of txns that a leader makes on its own. */
export const NO_SESSION = '0000000000000000' as SessionId

/** Times since one start of a peer, by its own clock. */
interface Known {
  readonly startedAt: number
  readonly since: Map<string, number>
}

export class LifetimeChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #model: ModelTree
  readonly #known = new Map<PeerId, Known>()

  constructor(ledger: Ledger, model: ModelTree) {
    this.#ledger = ledger
    this.#model = model
    ledger.world.observe(this)
    ledger.listen(this)
  }

  started(peer: SimulatedPeer): void {
    this.#known.set(peer.id, { startedAt: peer.now().monotonic, since: new Map() })
  }

  delivered({ id }: PeerRecord, { changes }: Committed): void {
    const { monotonic } = this.#ledger.world.peer(id).now()
    for (const { type, path } of changes) if (type !== 'deleted') this.#known.get(id)!.since.set(path, monotonic)
  }

  stepped(peer: SimulatedPeer, _input: Input, { monotonic }: Now, effects: readonly Effect[]): void {
    if (this.#ledger.record(peer.id).status.role !== 'leading') return
    for (const effect of effects) {
      if (effect.kind !== 'append') continue
      for (const { session, txn, zxid } of effect.proposals) {
        // A deposed leader can commit nothing, and the model may have another znode at that path.
        if (zxid.epoch < this.#ledger.last.epoch) continue
        if (session === NO_SESSION && txn.kind === 'delete') this.#reaps(peer, txn.path, formatZxid(zxid), monotonic)
      }
    }
  }

  #reaps({ id }: SimulatedPeer, path: string, at: string, now: number): void {
    const znode = this.#model.get(path)
    if (znode === undefined || !isMortal(znode)) return
    const { since, startedAt } = this.#known.get(id)!
    const [ageMs, limitMs] = [now - (since.get(path) ?? startedAt), this.#limitMs(znode)]
    if (ageMs < limitMs) throw new Violation('C10', `peer ${id} reaps ${path} at ${at} after ${ageMs} ms of ${limitMs}`)
  }

  /** Checks a removal that is committed. */
  reaped({ proposal: { txn, zxid } }: Committed): void {
    // The znode was used again in the meantime.
    if (txn.kind === 'error') return
    const at = formatZxid(zxid)
    if (txn.kind !== 'delete') throw new Violation('C1', `${at} is ${txn.kind}, which no client requested`)
    const znode = this.#model.get(txn.path)
    if (znode === undefined) throw new Violation('C10', `${at} reaps ${txn.path}, which is not there`)
    if (!isMortal(znode)) throw new Violation('C10', `${at} reaps ${txn.path}, an ordinary znode`)
    if (znode.children.length > 0) throw new Violation('C13', `${at} reaps ${txn.path}, which has children`)
    this.#model.reap(txn.path, zxidKey(zxid))
  }

  atEnd(): void {
    for (const path of this.#model.paths()) {
      const znode = this.#model.get(path)!
      if (isMortal(znode) && znode.children.length === 0)
        throw new Violation('L2', `${path} has expired and still exists at the end`)
    }
  }

  #limitMs(znode: ModelZnode): number {
    const ttlMs = ttlOf(znode)
    if (ttlMs !== undefined) return ttlMs
    return znode.created > 0 ? 0 : this.#ledger.world.protocol.containerNeverUsedMs
  }
}
