/**
 * D1, D3, D5, D6, D8, D9, at every start of a peer:
 * - The peer starts with everything that was reported durable.
 * - Otherwise it reports damage or refuses to start.
 * The checker compares with what was written to the disk and with the injected flaws. It does not rely on the store's
 * own validation.
 */

import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerInitial } from '../../../lib/core/peer.ts'
import type { OperationNumber, PeerId } from '../../../lib/model/ids.ts'
import type { Epochs } from '../../../lib/model/messages/log-summary.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { earlier, formatZxid, isAfter, sameZxid, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import type { Checkpoint } from '../world/disk/disk-content.ts'
import type { DiskChange, DiskFault } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { zxidKey } from '../world/zxid-key.ts'
import { otherZnode } from './calls/other-znode.ts'
import type { Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

type Recovered = PeerInitial['recovered']

/** What the host has reported to a peer as durable. The disk may have more. */
interface Reported {
  last: Zxid
  epochs: Epochs
  readonly saving: Map<OperationNumber, Epochs>
  /** The disk fault that stopped the peer last time, if one did. */
  failure: DiskFault | undefined
}

/** A disk just before it is opened. */
interface Before {
  readonly entries: readonly Proposal[]
  readonly last: Zxid
  readonly checkpoint: Checkpoint
  /** A copy of a finished tree that was put back. It is the newer one if the peer had begun with an older copy. */
  readonly restored: Checkpoint | undefined
  /** The durable watermark. Entries up to here are known to have been acknowledged. */
  readonly marked: Zxid
  readonly isDamaged: boolean
  readonly isFlawed: boolean
  readonly isLogFlawed: boolean
  readonly missing: string
  readonly mayRefuse: boolean
  readonly cannotBeRead: boolean
}

export class RecoveryChecker implements WorldObserver {
  readonly #ledger: Ledger
  readonly #reported = new Map<PeerId, Reported>()
  readonly #before = new Map<PeerId, Before>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  opening(peer: SimulatedPeer): void {
    const { disk } = peer
    const { content, flaws, damaged, lost } = disk.store
    const { entries, last, checkpoint } = content
    const mark = content.mark.read()
    const marked = mark !== undefined && mark.generation === checkpoint.generation ? mark.zxid : ZERO
    // If one slot of the watermark is broken, the older slot is read. It may be from before the log was truncated, and
    // the store then refuses to start.
    if (content.mark.intact && isAfter(marked, last)) {
      const why = `ahead of its log, which ends at ${formatZxid(last)}`
      throw new Violation('D1', `peer ${peer.id} has a durable mark at ${formatZxid(marked)}, ${why}`)
    }
    this.#before.set(peer.id, {
      entries,
      last,
      checkpoint,
      restored: flaws.oldTree,
      marked,
      isDamaged: lost !== undefined,
      isFlawed: damaged && lost === undefined,
      isLogFlawed: flaws.log.size > 0,
      missing: [...flaws.missing].join(', '),
      mayRefuse: flaws.identity !== undefined || flaws.missing.has('mark') || !content.mark.intact,
      cannotBeRead: disk.full || disk.failRead,
    })
  }

  /** The new disk has nothing of what was reported durable. */
  wiped(peer: SimulatedPeer): void {
    this.#reported.delete(peer.id)
  }

  refused(peer: SimulatedPeer, error: { readonly code: string; readonly message: string }): void {
    const { mayRefuse, cannotBeRead, isFlawed } = this.#before.get(peer.id)!
    const alone = this.#ledger.world.voterIds().length === 1 && isFlawed
    if (error.code === 'STORAGE_FAILED' ? cannotBeRead : mayRefuse || alone) return
    throw new Violation(rowOf(error.message), `peer ${peer.id} refuses to start: ${error.code} ${error.message}`)
  }

  opened(peer: SimulatedPeer, recovered: Recovered): void {
    const before = this.#before.get(peer.id)!
    const reported = this.#of(peer.id)
    const { damage } = recovered
    if (damage !== undefined && !before.isDamaged && !before.isFlawed) {
      throw new Violation(rowOf(damage.reason), `peer ${peer.id} reports an intact disk as damaged: ${damage.reason}`)
    }
    this.#compareEpochs(peer, recovered.epochs, reported)
    // A damaged peer is compared after its repair (checkers/damage.ts).
    if (damage !== undefined) return
    if (before.missing !== '')
      throw new Violation('D8', `peer ${peer.id} begins as if nothing were missing: ${before.missing}`)
    this.#compareTree(peer, recovered, before)
    this.#compareLog(peer, recovered, before, reported)
    reported.failure = undefined
  }

  #compareEpochs(peer: SimulatedPeer, { accepted, current }: Epochs, { epochs }: Reported): void {
    if (accepted >= epochs.accepted && current >= epochs.current && current <= accepted) return
    const had = `accepted ${epochs.accepted}, current ${epochs.current}`
    throw new Violation('D5', `peer ${peer.id} begins with accepted ${accepted}, current ${current}; it had ${had}`)
  }

  /** An older checkpoint is as good as the last one if the log continues from it. */
  #compareTree({ id }: SimulatedPeer, { image }: Recovered, { checkpoint: last, restored }: Before): void {
    const checkpoint = restored !== undefined && isAfter(restored.zxid, last.zxid) ? restored : last
    if (isAfter(image.zxid, checkpoint.zxid))
      throw new Violation('D6', `peer ${id} begins with a tree of ${formatZxid(image.zxid)} that it never finished`)
    if (!sameZxid(image.zxid, checkpoint.zxid)) return
    const nodes = new Map(image.nodes)
    const other = otherZnode(nodes, checkpoint.nodes)
    if (other !== undefined) throw new Violation('D9', `peer ${id} reads another ${other} than it was given`)
    if ([...nodes.keys()].some(path => !checkpoint.nodes.has(path)))
      throw new Violation('D9', `peer ${id} reads znodes it was never given`)
  }

  #compareLog({ id }: SimulatedPeer, { image, suffix }: Recovered, before: Before, reported: Reported): void {
    const given = new Map(before.entries.map(each => [zxidKey(each.zxid), each]))
    let last = image.zxid
    for (const entry of suffix) {
      if (!sameZxid(entry.previous, last))
        throw new Violation('D3', `peer ${id} passes a gap before ${formatZxid(entry.zxid)}`)
      if (given.get(zxidKey(entry.zxid)) !== entry)
        throw new Violation('D1', `peer ${id} reads another ${formatZxid(entry.zxid)} than it was given`)
      last = entry.zxid
    }
    if (!isAfter(reported.last, last)) return
    // Damage above the watermark looks like a torn tail. Faults cause it only where a quorum has the entries.
    if (before.isLogFlawed && !isAfter(before.marked, last)) {
      reported.last = last
      return
    }
    const why = `starts at ${formatZxid(last)} without damage, but ${formatZxid(reported.last)} was reported durable`
    throw new Violation(rowOfLoss(reported.failure), `peer ${id} ${why}`)
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, _effects: readonly Effect[]): void {
    const reported = this.#of(peer.id)
    if (input.kind === 'logged') reported.last = input.zxid
    else if (input.kind === 'snapshotInstalled') reported.last = input.image.zxid
    else if (input.kind === 'epochsSaved') reported.epochs = reported.saving.get(input.op) ?? reported.epochs
  }

  performed(peer: SimulatedPeer, effect: Effect): void {
    const reported = this.#of(peer.id)
    if (effect.kind === 'truncate') reported.last = earlier(reported.last, effect.after)
    else if (effect.kind === 'installSnapshot') reported.last = earlier(reported.last, effect.begin.zxid)
    else if (effect.kind === 'saveEpochs') reported.saving.set(effect.op, effect.epochs)
  }

  diskFault(peer: SimulatedPeer, fault: DiskFault): void {
    if (fault === 'syncFails' || fault === 'writeFails' || fault === 'fullDisk') this.#of(peer.id).failure = fault
  }

  diskChanged(peer: SimulatedPeer, change: DiskChange): void {
    if (change.kind === 'damaged') this.#of(peer.id).last = ZERO
    const { base, checkpoint } = peer.disk.store.content
    if (isAfter(base, checkpoint.zxid)) {
      const why = `but its tree is only at ${formatZxid(checkpoint.zxid)}`
      throw new Violation('D6', `peer ${peer.id} has purged its log up to ${formatZxid(base)}, ${why}`)
    }
  }

  crashed(peer: SimulatedPeer): void {
    this.#of(peer.id).saving.clear()
  }

  stopped(peer: SimulatedPeer): void {
    this.#of(peer.id).saving.clear()
  }

  #of(id: PeerId): Reported {
    let reported = this.#reported.get(id)
    if (reported === undefined) {
      reported = { last: ZERO, epochs: { accepted: 0, current: 0 }, saving: new Map(), failure: undefined }
      this.#reported.set(id, reported)
    }
    return reported
  }
}

/** The row that a store breaks if it cannot open what it has written itself. */
function rowOf(reason: string): string {
  if (reason.includes('epochs: ') || reason.includes('mark: ')) return 'D5'
  return reason.includes('log: ') ? 'D3' : 'D6'
}

function rowOfLoss(failure: DiskFault | undefined): string {
  if (failure === 'fullDisk') return 'D7'
  return failure === undefined ? 'D3' : 'D4'
}
