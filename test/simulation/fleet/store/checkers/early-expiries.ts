/** No ensemble expires a session on which a process that runs may still rely, whether it holds a lock or not (S16). */
import { internalsOf } from '../../../../../lib/client/session/client-internals.ts'
import type { Effect } from '../../../../../lib/core/effect.ts'
import type { SteppedCore } from '../../../../../lib/host/stepped-core.ts'
import { type PeerId, sessionIdToBigint } from '../../../../../lib/model/ids.ts'
import type { Proposal } from '../../../../../lib/model/messages/txn.ts'
import { isAtMost } from '../../../../../lib/model/zxid.ts'
import type { PeerObserver } from '../../../../../lib/testing/virtual/virtual-peer.ts'
import type { Verdict } from '../../../host/checkers/verdict.ts'
import type { Instance } from '../instance.ts'

/** A client that closes its own session has a cxid. */
const isExpiry = ({ txn, cxid }: Proposal) => txn.kind === 'closeSession' && cxid === 0

/** Watches one machine while it leads. */
export class EarlyExpiries implements PeerObserver {
  readonly #instances: readonly Instance[]
  readonly #verdict: Verdict
  readonly #uncommitted: Proposal[] = []

  constructor(instances: readonly Instance[], verdict: Verdict) {
    this.#instances = instances
    this.#verdict = verdict
  }

  stepped(_machine: PeerId, { status }: SteppedCore, _input: unknown, _now: unknown, effects: readonly Effect[]): void {
    if (status.role !== 'leading') return void this.#uncommitted.splice(0)
    for (const effect of effects)
      if (effect.kind === 'append') this.#uncommitted.push(...effect.proposals.filter(isExpiry))
    while (this.#uncommitted.length > 0 && isAtMost(this.#uncommitted[0]!.zxid, status.applied))
      this.#check(sessionIdToBigint(this.#uncommitted.shift()!.session))
  }

  #check(id: bigint): void {
    const owner = this.#instances.find(({ zk }) => zk?.session.id === id)
    if (owner === undefined) return
    const leftMs = (internalsOf(owner.zk!).session?.heldUntil ?? 0) - owner.running!.mainThread.clock.now()
    if (leftMs > 0) this.#verdict.report('S16', `the session of ${owner} expires ${Math.ceil(leftMs)} ms early`)
  }
}
