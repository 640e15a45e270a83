/**
 * Watches every step of every core. It keeps the member lists, and checks that there is one ensemble: one bootstrap,
 * one leader in an epoch, and one state at a zxid (P1).
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { CoreInitial } from '../../../lib/host/open-peer.ts'
import type { SteppedCore } from '../../../lib/host/stepped-core.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { formatZxid, isAfter, sameZxid, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import type { PeerObserver } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { Verdict } from '../host/checkers/verdict.ts'

export class ListHistory implements PeerObserver {
  /** The member id of each machine's data. */
  readonly ids = new Map<PeerId, PeerId>()
  committed: DynamicConfig | undefined
  changes = 0
  /** Each recovery that an operator has consented to makes one more bootstrap id. */
  recoveries = 0
  onProposed: (before: DynamicConfig, next: DynamicConfig) => void = () => undefined
  readonly #verdict: Verdict
  readonly #facts = new Map<string, unknown>()
  readonly #bootstrapIds = new Set<string | undefined>()
  readonly #proposed: { readonly zxid: Zxid; readonly list: DynamicConfig }[] = []
  readonly #checked = new WeakMap<SteppedCore, Zxid>()
  #applied = ZERO

  constructor(verdict: Verdict) {
    this.#verdict = verdict
  }

  /** The committed list, and those that may still be committed. */
  get possible(): DynamicConfig[] {
    const open = this.#proposed.filter(({ zxid }) => isAfter(zxid, this.#applied)).map(({ list }) => list)
    return this.committed === undefined ? open : [this.committed, ...open]
  }

  started(machine: PeerId, { peer }: CoreInitial): void {
    this.ids.set(machine, peer)
  }

  stepped(machine: PeerId, core: SteppedCore, _input: unknown, _now: unknown, effects: readonly Effect[]): void {
    const { role, phase, epoch, applied, appliedList } = core.status
    if (role === 'leading' && phase === 'broadcast') {
      this.#agree(`the machine that leads in epoch ${epoch}`, machine)
      for (const { zxid, txn } of effects.flatMap(effect => (effect.kind === 'append' ? effect.proposals : []))) {
        if (txn.kind !== 'reconfig') continue
        this.#proposed.push({ zxid, list: txn.list })
        if (sameZxid(zxid, txn.list.version)) this.onProposed(appliedList, txn.list)
      }
    }
    if (sameZxid(appliedList.version, ZERO) || isAfter(appliedList.version, applied)) return
    if (this.#checked.get(core) === applied) return
    this.#checked.set(core, applied)
    if (this.#bootstrapIds.add(appliedList.founding).size > 1 + this.recoveries)
      this.#verdict.report('P1', `the ensemble has the bootstrap ids ${[...this.#bootstrapIds].join(' and ')}`)
    this.#agree(`the state at ${formatZxid(core.replica.zxid)}`, JSON.stringify(core.replica.digest))
    if (!isAfter(applied, this.#applied)) return
    if (isAfter(appliedList.version, this.#applied)) this.changes += 1
    this.#applied = applied
    this.committed = appliedList
  }

  #agree(what: string, value: unknown): void {
    const known = this.#facts.get(what) ?? value
    this.#facts.set(what, known)
    if (known !== value) this.#verdict.report('P1', `${what} is both ${known} and ${value}`)
  }
}
