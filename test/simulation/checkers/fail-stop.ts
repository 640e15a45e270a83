/**
 * D2, D4, D7, D9: how a peer behaves when its disk fails.
 * - D2: after a failed read or write, the peer sends and writes nothing more.
 * - D4: a failed write is never reported to a client as not applied.
 * - D7: nothing is stored while the disk is full.
 * - D9: a snapshot is sent exactly as it was written.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { ReplicaImage } from '../../../lib/model/tree/replica-image.ts'
import { formatZxid } from '../../../lib/model/zxid.ts'
import type { DiskChange, DiskFault } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import { otherZnode } from './calls/other-znode.ts'
import type { Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

/** Effects that rely on durable data. */
const promises: readonly Effect['kind'][] = ['send', 'reply', 'notify', 'attached', 'append', 'saveEpochs', 'truncate']

export class FailStopChecker implements WorldObserver {
  readonly #failed = new Map<PeerId, { readonly life: number; readonly fault: DiskFault }>()

  constructor(ledger: Ledger) {
    ledger.world.observe(this)
  }

  diskFault(peer: SimulatedPeer, fault: DiskFault): void {
    const fails = ['syncFails', 'writeFails', 'fullDisk', 'rotSnapshot'] as readonly DiskFault[]
    if (fails.includes(fault) && peer.isUp) this.#failed.set(peer.id, { life: peer.life, fault })
  }

  diskChanged(peer: SimulatedPeer, change: DiskChange): void {
    const failed = this.#failed.get(peer.id)
    if (failed !== undefined && failed.life === peer.life && peer.isUp) {
      const row = failed.fault === 'fullDisk' ? 'D7' : 'D2'
      throw new Violation(row, `peer ${peer.id} goes on to write (${change.kind}) after ${failed.fault}`)
    }
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    if (input.kind !== 'storageFailed') return
    const given = effects.find(each => each.kind === 'fail' && each.outcome === 'not-applied')
    if (given !== undefined)
      throw new Violation('D4', `peer ${peer.id} reports a write as not applied that may be on its disk`)
    const promise = effects.find(each => promises.includes(each.kind))
    if (promise !== undefined) throw new Violation('D2', `peer ${peer.id} answers ${input.reason} with ${promise.kind}`)
    if (!effects.some(each => each.kind === 'stop'))
      throw new Violation('D2', `peer ${peer.id} goes on after ${input.reason}`)
  }

  snapshotSent(peer: SimulatedPeer, image: ReplicaImage): void {
    const { zxid, nodes } = peer.disk.store.content.checkpoint
    const sent = new Map(image.nodes)
    const other = otherZnode(sent, nodes)
    if (other === undefined && [...sent.keys()].every(path => nodes.has(path))) return
    throw new Violation('D9', `peer ${peer.id} sends a tree of ${formatZxid(zxid)} with another ${other}`)
  }
}
