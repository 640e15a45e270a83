/** Finds the txns that each core applies, from its inputs and effects. Checks Z7, Z9 and Z17 (against the disk). */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input } from '../../../../lib/core/input.ts'
import type { CoreInitial } from '../../../../lib/host/open-peer.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { formatZxid, isAfter, isAtMost, sameZxid, type Zxid, zxidToBigint } from '../../../../lib/model/zxid.ts'
import { Violation } from '../../checkers/violation.ts'
import { RestartedSessions } from './restarted-sessions.ts'

interface PeerRecord {
  /** Proposals that were given to the disk and are not applied yet. */
  log: Proposal[]
  applied: Zxid
  installing: Proposal[] | undefined
}

/** @param core after the step, which may have applied further txns */
type Delivered = (peer: PeerId, proposal: Proposal, core: SteppedCore) => void

export class Deliveries {
  /** The last proposal of any peer, committed or not. */
  proposed = 0n
  readonly #durable: (peer: PeerId) => Zxid
  readonly #delivered: Delivered
  readonly #restarted = new RestartedSessions()
  readonly #records = new Map<PeerId, PeerRecord>()

  constructor(durable: (peer: PeerId) => Zxid, delivered: Delivered) {
    this.#durable = durable
    this.#delivered = delivered
  }

  started(peer: PeerId, initial: CoreInitial): void {
    const { image, suffix } = initial.recovered
    this.#restarted.started(peer, initial)
    this.#records.set(peer, { log: [...suffix], applied: image.zxid, installing: undefined })
  }

  stepped(peer: PeerId, core: SteppedCore, input: Input, effects: readonly Effect[]): void {
    const record = this.#records.get(peer)!
    if (input.kind === 'logged' && isAfter(input.zxid, this.#durable(peer))) {
      const where = `its disk ends at ${formatZxid(this.#durable(peer))}`
      throw new Violation('Z17', `peer ${peer} counts ${formatZxid(input.zxid)} as durable, ${where}`)
    }
    if (input.kind === 'snapshotInstalled') {
      record.installing = undefined
      record.applied = input.image.zxid
    } else if (input.kind === 'snapshotAborted' && record.installing !== undefined) {
      record.log = record.installing
      record.installing = undefined
    }
    for (const effect of effects) {
      if (effect.kind === 'append') {
        record.log.push(...effect.proposals)
        const last = zxidToBigint(effect.proposals.at(-1)!.zxid)
        if (last > this.proposed) this.proposed = last
      } else if (effect.kind === 'truncate') record.log = record.log.filter(each => isAtMost(each.zxid, effect.after))
      else if (effect.kind === 'installSnapshot') {
        record.installing = record.log
        record.log = []
      }
    }
    if (record.installing === undefined) this.#deliver(peer, record, core)
    this.#restarted.stepped(peer, core, input, effects)
  }

  #deliver(peer: PeerId, record: PeerRecord, core: SteppedCore): void {
    const applied = core.replica.zxid
    while (isAfter(applied, record.applied)) {
      const proposal = record.log.shift()
      if (proposal === undefined)
        throw new Violation('Z7', `peer ${peer} has applied ${formatZxid(applied)}, which is not in its log`)
      if (isAtMost(proposal.zxid, record.applied)) continue
      if (!sameZxid(proposal.previous, record.applied)) {
        const after = formatZxid(record.applied)
        throw new Violation('Z9', `peer ${peer} delivers ${formatZxid(proposal.zxid)} after ${after}`)
      }
      record.applied = proposal.zxid
      this.#delivered(peer, proposal, core)
    }
  }
}
