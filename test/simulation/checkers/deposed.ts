/**
 * Z33: what a deposed leader and its learners may still answer. They serve reads until `syncLimitTicks` (Z24).
 * A write, a sync or an attachment that reaches them after a later leader was established succeeds only in a later
 * epoch. A fresh read is a read behind a sync.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import type { ClientId } from '../../../lib/model/ids.ts'
import type { RequestKind } from '../../../lib/model/messages/request.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Ledger } from './ledger.ts'
import { Violation } from './violation.ts'

const needsLeader: ReadonlySet<RequestKind> = new Set([
  'create',
  'delete',
  'setData',
  'setAcl',
  'multi',
  'reconfig',
  'sync',
])

/** Takes the place of a cxid for the attachment itself. No request of a client has it. */
const ATTACHMENT = 0

export class DeposedChecker implements WorldObserver {
  readonly #ledger: Ledger
  /** What has reached a peer of an outdated epoch, with the epoch that was established then. */
  readonly #late = new Map<string, { readonly what: string; readonly epoch: number }>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
  }

  stepped(peer: SimulatedPeer, input: Input, _now: Now, effects: readonly Effect[]): void {
    const { epoch } = this.#ledger.record(peer.id).status
    const newest = this.#ledger.established?.epoch ?? 0
    if (epoch >= newest) return
    if (input.kind === 'request' && needsLeader.has(input.request.kind))
      this.#late.set(keyOf(input.client, input.cxid), { what: input.request.kind, epoch: newest })
    // A local session needs no leader.
    else if (input.kind === 'clientAttached' && !this.#ledger.world.protocol.localSessionsEnabled)
      this.#late.set(keyOf(input.client, ATTACHMENT), { what: 'attachment', epoch: newest })
    for (const effect of effects) {
      const late = this.#late.get(grantedBy(effect))
      if (late !== undefined && late.epoch > epoch)
        throw new Violation('Z33', `peer ${peer.id} of epoch ${epoch} grants a ${late.what} from epoch ${late.epoch}`)
    }
  }
}

function keyOf(client: ClientId, cxid: number): string {
  return `${client}/${cxid}`
}

/** The key of the request that the effect lets succeed. Empty for other effects. */
function grantedBy(effect: Effect): string {
  if (effect.kind === 'attached') return keyOf(effect.client, ATTACHMENT)
  return effect.kind === 'reply' && effect.response.kind !== 'error' ? keyOf(effect.client, effect.cxid) : ''
}
