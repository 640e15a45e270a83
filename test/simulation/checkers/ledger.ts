/**
 * The knowledge of an observer that sees everything:
 * - each peer's log, as its effects describe it, and every leadership
 * - CHAIN, the one committed sequence of txns
 * - REF, a reference tree that only applies CHAIN
 * It reads only what crosses a peer's boundary, its public status and its disk.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import { type Applied, applyTxn } from '../../../lib/core/operations/apply-txn.ts'
import type { PeerInitial } from '../../../lib/core/peer.ts'
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import { Replica } from '../../../lib/core/replica.ts'
import type { LinkId, OperationNumber, PeerId } from '../../../lib/model/ids.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import type { StateDigest } from '../../../lib/model/tree/digest.ts'
import { formatZxid, isAfter, isAtMost, sameZxid, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import { isQuorumAmong, isQuorumOf } from '../faults/quorum.ts'
import type { LostHistory } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World, WorldObserver } from '../world/world.ts'
import { zxidKey } from '../world/zxid-key.ts'
import { Violation } from './violation.ts'

export interface Committed extends Applied {
  readonly proposal: Proposal
  readonly index: number
  /** The digest of REF after this txn. */
  readonly digest: StateDigest
}

/** A peer as its effects describe it. `log` holds the entries after `base` that it has sent to its disk. */
export interface PeerRecord {
  readonly id: PeerId
  life: number
  base: Zxid
  log: Proposal[]
  applied: Zxid
  status: PeerStatus
  /** The status before the last step. */
  former: PeerStatus
  installing: { readonly op: OperationNumber; readonly base: Zxid; readonly log: Proposal[] } | undefined
  /** The last NEWLEADER that it received. */
  newLeader: { readonly epoch: number; readonly zxid: Zxid; readonly link: LinkId } | undefined
}

export interface Leadership {
  readonly epoch: number
  readonly leader: PeerId
  readonly life: number
  /** The end of the leader's log when it began to synchronise others. */
  readonly initialLast: Zxid
  /** The entries of that log, by zxidKey. */
  readonly initialEntries: ReadonlySet<number>
  readonly initialBase: Zxid
  /** Voters whose disks have that history and this epoch as the current one. */
  readonly adopted: Set<PeerId>
  establishedAt: number | undefined
}

export interface LedgerListener {
  /** Called when the first peer delivers a txn. */
  committed?(entry: Committed): void
  delivered?(record: PeerRecord, entry: Committed): void
  established?(leadership: Leadership): void
  /** The peer's state comes from a snapshot or from its disk. It has everything up to `zxid`. */
  replaced?(record: PeerRecord, zxid: Zxid): void
}

export class Ledger implements WorldObserver {
  readonly world: World
  readonly chain: Committed[] = []
  readonly ref = Replica.empty()
  readonly emptyDigest = this.ref.digest
  readonly leaderships = new Map<number, Leadership>()
  /**
   * Peers whose state a fault has corrupted, in memory and perhaps on the disk. A peer leaves the set when its state is
   * correct again.
   */
  readonly falseStates = new Set<PeerId>()
  /**
   * Peers whose last checkpoint has a corrupted state. It returns with the next start, even if the state in memory is
   * correct.
   */
  readonly falseDisks = new Set<PeerId>()
  readonly proposals = new Map<number, Proposal>()
  readonly #index = new Map<number, number>()
  /** The established leadership with the highest epoch. */
  #newest: Leadership | undefined
  readonly #records = new Map<PeerId, PeerRecord>()
  readonly #listeners: LedgerListener[] = []

  constructor(world: World) {
    this.world = world
  }

  listen(listener: LedgerListener): void {
    this.#listeners.push(listener)
  }

  record(id: PeerId): PeerRecord {
    return this.#records.get(id)!
  }

  at(zxid: Zxid): Committed | undefined {
    const index = this.#index.get(zxidKey(zxid))
    return index === undefined ? undefined : this.chain[index]
  }

  get last(): Zxid {
    return this.chain.at(-1)?.proposal.zxid ?? ZERO
  }

  get established(): Leadership | undefined {
    return this.#newest
  }

  /** The last list in the log of this peer. */
  listOf(id: PeerId): DynamicConfig {
    const { log, base } = this.record(id)
    return this.world.lists.at(log.at(-1)?.zxid ?? base)
  }

  /**
   * Whether a quorum of voters has everything up to `zxid` on disk. Entries lost by a planned fault count as held.
   * The voters are those of the last list up to `zxid`. A joint configuration also needs its former voters (Z28).
   * `without` leaves one voter out.
   */
  isDurableAtQuorum(zxid: Zxid, without?: PeerId): boolean {
    const ids = [...this.world.peers.keys()].filter(id => id !== without)
    const holding = ids.filter(
      id =>
        (isAtMost(zxid, this.world.peer(id).disk.last) && this.world.peer(id).disk.covers(zxid)) ||
        lostTo(this.world.peer(id).disk.lost, zxid) ||
        lostTo(this.world.peer(id).disk.wiped, zxid),
    )
    const list = this.world.lists.at(zxid)
    return sameZxid(list.zxid, zxid) ? isQuorumOf(list, holding) : isQuorumAmong(list.members, holding)
  }

  started(peer: SimulatedPeer, recovered: PeerInitial['recovered']): void {
    const status = peer.core!.status
    const record: PeerRecord = {
      id: peer.id,
      life: peer.life,
      base: recovered.history.base,
      log: [...peer.disk.entries],
      applied: recovered.image.zxid,
      status,
      former: status,
      installing: undefined,
      newLeader: undefined,
    }
    this.#records.set(peer.id, record)
    for (const listener of this.#listeners) listener.replaced?.(record, recovered.image.zxid)
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    const record = this.record(peer.id)
    record.former = record.status
    record.status = peer.core!.status
    this.#follow(record, input)
    for (const effect of effects) this.#note(record, effect)
    this.#deliver(record)
    for (const effect of effects) {
      // A leadership may end in the step that begins its second phase. Its status never shows that phase.
      if (effect.kind === 'send' && effect.message.kind === 'newLeader') this.#lead(record, effect.message.epoch, false)
      if (effect.kind === 'saveEpochs' && record.former.role === 'leading') {
        const { current } = effect.epochs
        if (current > peer.disk.epochs.current) this.#lead(record, current, false)
      }
      if (effect.kind !== 'statusChanged' || effect.status.role !== 'leading' || effect.status.phase === 'discovery')
        continue
      this.#lead(record, effect.status.epoch, effect.status.phase === 'broadcast')
    }
  }

  falsified(peer: SimulatedPeer): void {
    this.falseStates.add(peer.id)
  }

  diskChanged(peer: SimulatedPeer): void {
    const { current } = peer.disk.epochs
    const leadership = this.leaderships.get(current)
    if (leadership !== undefined && peer.disk.covers(leadership.initialLast)) leadership.adopted.add(peer.id)
  }

  #follow(record: PeerRecord, input: Input): void {
    const { installing } = record
    if (input.kind === 'message' && input.message.kind === 'newLeader')
      record.newLeader = { link: input.link, ...input.message }
    else if (input.kind === 'snapshotAborted' && installing?.op === input.op) {
      record.base = installing.base
      record.log = installing.log
      record.installing = undefined
    } else if (input.kind === 'snapshotInstalled' && installing?.op === input.op) {
      record.installing = undefined
      record.applied = input.image.zxid
      for (const listener of this.#listeners) listener.replaced?.(record, input.image.zxid)
    }
  }

  #note(record: PeerRecord, effect: Effect): void {
    if (effect.kind === 'append') for (const proposal of effect.proposals) this.#log(record, proposal)
    else if (effect.kind === 'truncate') record.log = record.log.filter(each => isAtMost(each.zxid, effect.after))
    else if (effect.kind === 'installSnapshot') {
      record.installing = { op: effect.op, base: record.base, log: record.log }
      record.base = effect.begin.zxid
      record.log = []
    }
  }

  #log({ id, log }: PeerRecord, proposal: Proposal): void {
    const { world } = this
    log.push(proposal)
    const list = world.lists.logged(proposal)
    if (list !== undefined)
      world.notify(each => each.listProposed?.(world.peer(id), list, world.lists.at(proposal.previous)))
  }

  #deliver(record: PeerRecord): void {
    const { applied } = record.status
    if (record.installing !== undefined || !isAfter(applied, record.applied)) return
    let from = record.log.length
    while (from > 0 && isAfter(record.log[from - 1]!.zxid, record.applied)) from -= 1
    let previous = record.applied
    for (let index = from; index < record.log.length; index++) {
      const proposal = record.log[index]!
      if (isAfter(proposal.zxid, applied)) break
      if (!sameZxid(proposal.previous, previous)) {
        throw new Violation(
          'Z9',
          `peer ${record.id} delivers ${formatZxid(proposal.zxid)} after ${formatZxid(previous)}`,
        )
      }
      previous = proposal.zxid
      record.applied = proposal.zxid
      const entry = this.#commit(record, proposal)
      for (const listener of this.#listeners) listener.delivered?.(record, entry)
    }
    if (!sameZxid(record.applied, applied)) {
      throw new Violation('Z7', `peer ${record.id} has applied ${formatZxid(applied)}, which is not in its log`)
    }
  }

  /** Z8: each delivery is the next txn of CHAIN for this peer, or extends CHAIN by one. */
  #commit(record: PeerRecord, proposal: Proposal): Committed {
    const known = this.at(proposal.zxid)
    if (known !== undefined) return known
    const { last } = this
    if (!sameZxid(proposal.previous, last)) {
      const where = `after ${formatZxid(proposal.previous)}, but the committed sequence ends at ${formatZxid(last)}`
      throw new Violation('Z8', `peer ${record.id} delivers ${formatZxid(proposal.zxid)} ${where}`)
    }
    const applied = applyTxn(this.ref, proposal)
    const entry: Committed = { proposal, index: this.chain.length, digest: this.ref.digest, ...applied }
    this.#index.set(zxidKey(proposal.zxid), entry.index)
    this.chain.push(entry)
    this.world.lists.commit(proposal)
    if (proposal.txn.kind === 'reconfig') this.world.notify(each => each.listCommitted?.(this.world.lists.present))
    for (const listener of this.#listeners) listener.committed?.(entry)
    return entry
  }

  #lead(record: PeerRecord, epoch: number, established: boolean): void {
    let leadership = this.leaderships.get(epoch)
    if (leadership === undefined) {
      leadership = {
        epoch,
        leader: record.id,
        life: record.life,
        initialLast: record.log.at(-1)?.zxid ?? record.base,
        initialEntries: new Set(record.log.map(each => zxidKey(each.zxid))),
        initialBase: record.base,
        adopted: new Set(),
        establishedAt: undefined,
      }
      this.leaderships.set(epoch, leadership)
    }
    if (leadership.leader !== record.id || leadership.life !== record.life) {
      throw new Violation('Z1', `peers ${leadership.leader} and ${record.id} both lead epoch ${epoch}`)
    }
    if (!established || leadership.establishedAt !== undefined) return
    leadership.establishedAt = this.world.now
    if (epoch > (this.#newest?.epoch ?? 0)) this.#newest = leadership
    for (const listener of this.#listeners) listener.established?.(leadership)
  }
}

/** Whether a disk held the entry when it was damaged. */
export function lostTo(lost: LostHistory | undefined, zxid: Zxid): boolean {
  return lost !== undefined && (isAtMost(zxid, lost.upTo) || lost.entries.some(each => sameZxid(each.zxid, zxid)))
}

/** An established leader, also while it confirms its leadership after a stall. */
export function leads({ role, serving, confirming }: PeerStatus): boolean {
  return role === 'leading' && (serving || confirming)
}
