/** Z5 to Z7, Z12, Z13, Z15, Z21, Z24: what leaders propose and commit, and what peers deliver. */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { formatZxid, isAfter, isAtMost, sameZxid, type Zxid } from '../../../lib/model/zxid.ts'
import { isQuorum } from '../faults/quorum.ts'
import { firstCounter } from '../world/counter-starts.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { zxidKey } from '../world/zxid-key.ts'
import { type Committed, type Leadership, type Ledger, type LedgerListener, leads, type PeerRecord } from './ledger.ts'
import { Violation } from './violation.ts'

export class BroadcastChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  readonly #broadcast = new Map<number, Proposal>()
  /** The last own proposal of each leadership. */
  readonly #lastOf = new Map<number, Zxid>()
  readonly #committedBy = new Map<PeerId, Zxid>()
  /** The clock of each peer when the newest leader was established. Each peer measures time by its own clock. */
  readonly #clocksThen = new Map<PeerId, number>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
    ledger.listen(this)
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    const record = this.#ledger.record(peer.id)
    const { status } = record
    for (const effect of effects) {
      if (effect.kind !== 'append') continue
      for (const proposal of effect.proposals) {
        this.#identify(peer.id, proposal)
        // A learner logs what came as a message. The former status counts, too, because a leader may step down in this
        // step.
        const learned =
          input.kind === 'message' && (input.message.kind === 'proposal' || input.message.kind === 'inform')
        if (learned) continue
        const leading = [record.former, status].find(leads)
        this.#proposed(peer.id, leading?.epoch ?? proposal.zxid.epoch, proposal)
      }
    }
    if (!leads(status)) return
    this.#steppedDown(peer, status.epoch)
    this.#commits(record)
  }

  /** Z15: everything that a leader commits is on the disks of a quorum. */
  #commits({ id, status }: PeerRecord): void {
    const { committed, epoch } = status
    const before = this.#committedBy.get(id)
    if (before !== undefined && sameZxid(before, committed)) return
    this.#committedBy.set(id, committed)
    if (this.#ledger.at(committed) === undefined && !this.#ledger.isDurableAtQuorum(committed)) {
      throw new Violation('Z15', `peer ${id} commits ${formatZxid(committed)}, which is not on the disks of a quorum`)
    }
    const newest = this.#ledger.established
    if (newest === undefined || newest.epoch <= epoch) return
    if (!inHistory(newest, committed)) {
      throw new Violation(
        'Z24',
        `peer ${id} of epoch ${epoch} commits ${formatZxid(committed)} when epoch ${newest.epoch} is established without it`,
      )
    }
  }

  /** Z24: a deposed leader steps down within bounded time. */
  #steppedDown(peer: SimulatedPeer, epoch: number): void {
    const newest = this.#ledger.established
    if (newest === undefined || newest.epoch <= epoch) return
    const { syncLimitTicks, tickMs } = peer.options.protocol
    const sinceMs = peer.now().monotonic - this.#clocksThen.get(peer.id)!
    if (sinceMs > (syncLimitTicks + 2) * tickMs + 100) {
      throw new Violation(
        'Z24',
        `peer ${peer.id} still leads epoch ${epoch}, ${sinceMs} ms after epoch ${newest.epoch} was established`,
      )
    }
  }

  committed({ proposal }: Committed): void {
    const { zxid } = proposal
    if (!this.#broadcast.has(zxidKey(zxid)))
      throw new Violation('Z7', `${formatZxid(zxid)} is delivered, but no leader has proposed it`)
    if (!this.#ledger.isDurableAtQuorum(zxid))
      throw new Violation('Z21', `${formatZxid(zxid)} is delivered, but not on the disks of a quorum`)
    const newest = this.#ledger.established
    if (newest !== undefined && zxid.epoch < newest.epoch && !inHistory(newest, zxid)) {
      throw new Violation(
        'Z12',
        `${formatZxid(zxid)} becomes committed when epoch ${newest.epoch} is established without it`,
      )
    }
  }

  delivered(record: PeerRecord, { proposal }: Committed): void {
    const known = this.#broadcast.get(zxidKey(proposal.zxid))
    if (known !== proposal && JSON.stringify(plain(known)) !== JSON.stringify(plain(proposal))) {
      throw new Violation('Z7', `peer ${record.id} delivers another ${formatZxid(proposal.zxid)} than was proposed`)
    }
  }

  /** Z13: the log of a newly established leader has everything that was ever delivered. */
  established(leadership: Leadership): void {
    if (this.#ledger.established === leadership)
      for (const { id, clock } of this.#ledger.world.peers.values())
        this.#clocksThen.set(id, clock.monotonic(this.#ledger.world.now))
    for (let index = this.#ledger.chain.length - 1; index >= 0; index--) {
      const { zxid } = this.#ledger.chain[index]!.proposal
      if (isAtMost(zxid, leadership.initialBase)) return
      if (zxid.epoch < leadership.epoch && !inHistory(leadership, zxid)) {
        throw new Violation(
          'Z13',
          `peer ${leadership.leader} is established in epoch ${leadership.epoch} without ${formatZxid(zxid)}`,
        )
      }
    }
  }

  atEnd(): void {
    const voters = this.#ledger.world.voterIds()
    for (const { proposal } of this.#ledger.chain) {
      const holding = voters.filter(id => this.#ledger.world.peer(id).disk.covers(proposal.zxid))
      if (!isQuorum(this.#ledger.world, holding))
        throw new Violation('Z21', `${formatZxid(proposal.zxid)} is left only on ${holding.join(', ')}`)
    }
  }

  /** Z5, Z10: the counters of a leader start at 1 and have no gap. */
  #proposed(id: PeerId, epoch: number, proposal: Proposal): void {
    const { zxid } = proposal
    const last = this.#lastOf.get(epoch)
    const expected = last === undefined ? firstCounter(this.#ledger.world.starts, epoch) : last.counter + 1
    if (zxid.epoch !== epoch || zxid.counter !== expected) {
      throw new Violation(
        'Z5',
        `peer ${id} leads epoch ${epoch} and proposes ${formatZxid(zxid)}, not counter ${expected}`,
      )
    }
    this.#lastOf.set(epoch, zxid)
    if (this.#broadcast.has(zxidKey(zxid))) throw new Violation('Z6', `${formatZxid(zxid)} is proposed twice`)
    this.#broadcast.set(zxidKey(zxid), proposal)
  }

  /** Z6: a zxid has one content. */
  #identify(id: PeerId, proposal: Proposal): void {
    const key = zxidKey(proposal.zxid)
    const known = this.#ledger.proposals.get(key)
    if (known === undefined) this.#ledger.proposals.set(key, proposal)
    else if (known !== proposal && JSON.stringify(plain(known)) !== JSON.stringify(plain(proposal))) {
      throw new Violation('Z6', `peer ${id} logs another ${formatZxid(proposal.zxid)} than was known`)
    }
  }
}

function inHistory({ initialEntries, initialBase }: Leadership, zxid: Zxid): boolean {
  return !isAfter(zxid, initialBase) || initialEntries.has(zxidKey(zxid))
}

function plain(proposal: Proposal | undefined): unknown {
  return proposal && { ...proposal, record: undefined }
}
