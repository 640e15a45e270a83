/**
 * The committed sequence of a fleet, through all its ensembles, and the workload that is checked against it.
 * - A new ensemble that has every commit continues the sequence, so all promises hold across it.
 * - One that lacks a commit takes the tree back. The recipes and their checkers go on through that.
 *   The checkers of plain calls assume one history, so they begin a new span with its own subtree and workload.
 * - application.ts checks locks and fences across spans, and kept-writes.ts checks what may be lost.
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input, Now } from '../../../../lib/core/input.ts'
import type { CoreInitial } from '../../../../lib/host/open-peer.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { bootstrapIdOf, recoveriesOf, zxidIn } from '../../../../lib/model/members/lineage.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { isAtMost, sameZxid, ZERO, zxidToBigint } from '../../../../lib/model/zxid.ts'
import type { PeerObserver } from '../../../../lib/testing/virtual/virtual-peer.ts'
import { Chain } from '../../host/checkers/chain.ts'
import { Deliveries } from '../../host/checkers/deliveries.ts'
import { Verdict } from '../../host/checkers/verdict.ts'
import type { Site } from '../../host/site.ts'
import type { Platform } from '../platform.ts'
import type { Caller, MakeWorkload, Workload } from './workloads.ts'

type Fleet = Platform & { readonly setting: { readonly hasDisks: boolean } }

interface Span {
  readonly root: string
  readonly chain: Chain
  readonly workload: Workload
}

/** A story lasts minutes. So callers rest for this long between two steps, except around its events. */
const REST_MS = 1500

export class Spans implements PeerObserver {
  readonly #platform: Fleet
  readonly #make: MakeWorkload
  readonly #deliveries: Deliveries
  readonly #spans: Span[] = []
  readonly #callers: Caller[] = []
  /** The bootstrap ids of the ensembles that have committed. */
  readonly #ensembles = new Set<string | undefined>()
  /** Where the last restored ensemble has begun. */
  #restoredAt = ZERO
  #busyUntil = 0

  constructor(platform: Fleet, make: MakeWorkload) {
    this.#platform = platform
    this.#make = make
    this.#deliveries = new Deliveries(this.#durable, (...delivery) => this.#delivered(...delivery))
    this.#begin()
  }

  get commits(): number {
    return this.#spans.reduce((sum, { chain }) => sum + chain.entries.length, 0)
  }

  get answered(): number {
    return this.#spans.reduce((sum, { workload }) => sum + workload.answered(), 0)
  }

  add(caller: Caller): void {
    this.#callers.push(caller)
    this.#current.workload.add(below(this.#current.root, caller))
  }

  /** The callers do not rest for this time. Resolves when they have woken. */
  hurry(ms: number): Promise<void> {
    const now = this.#platform.time.now()
    const wakingMs = now < this.#busyUntil ? 0 : REST_MS
    this.#busyUntil = now + wakingMs + ms
    return this.#platform.pass(wakingMs)
  }

  /** Ends the workload of a fleet that has settled, with its checks of progress. */
  async finish(): Promise<void> {
    await this.hurry(Number.POSITIVE_INFINITY)
    await this.#current.workload.finish()
  }

  started(machine: PeerId, initial: CoreInitial): void {
    this.#deliveries.started(machine, initial)
  }

  stepped(machine: PeerId, core: SteppedCore, input: Input, _now: Now, effects: readonly Effect[]): void {
    this.#platform.verdict.guard(() => this.#deliveries.stepped(machine, core, input, effects))
  }

  get #current(): Span {
    return this.#spans.at(-1)!
  }

  readonly #durable = (machine: PeerId) => this.#platform.ensemble.peer(machine).disk.durable

  #delivered(machine: PeerId, proposal: Proposal, { status, replica }: SteppedCore): void {
    if (isAtMost(proposal.zxid, this.#restoredAt)) {
      const zxid = zxidToBigint(proposal.zxid)
      return this.#spans.find(({ chain }) => chain.at(zxid))?.chain.commit(machine, proposal)
    }
    const { chain, workload } = this.#current
    const ensemble = bootstrapIdOf(status.appliedList)
    const follows = chain.at(zxidToBigint(proposal.zxid)) !== undefined || sameZxid(proposal.previous, chain.last)
    const isRestored = !follows && !this.#ensembles.has(ensemble)
    if (isRestored && !sameZxid(proposal.zxid, replica.zxid)) return
    if (sameZxid(proposal.zxid, replica.zxid) && !this.#ensembles.has(ensemble)) {
      this.#ensembles.add(ensemble)
      workload.newEnsemble?.()
    }
    if (!isRestored) return chain.commit(machine, proposal)

    const kept = zxidIn(recoveriesOf(status.appliedList)[0]!)
    const isLossy = !sameZxid(kept, chain.last)
    this.#platform.count(isLossy ? 'lossy restores' : 'lossless restores')
    this.#restoredAt = proposal.zxid
    if (isLossy) {
      workload.wentBack(chain.wentBack(proposal, replica.image()), zxidToBigint(kept))
      if (this.#make.outlastsLoss) return
      this.#begin()
    }
    this.#current.chain.restored(proposal, replica.image())
  }

  #begin(): void {
    const platform = this.#platform
    const root = this.#make.outlastsLoss ? '/' : `/span-${this.#spans.length + 1}`
    platform.note(`the workload begins below ${root}`)
    const verdict = new Verdict()
    verdict.report = (row, message) => root === this.#current.root && platform.verdict.report(row, message)
    const chain = new Chain({
      ...{ root, durable: this.#durable, now: () => platform.time.now(), valuesRepeat: this.#make.valuesRepeat },
      committed: entry => workload.committed(entry),
    })
    const restMs = () => (platform.time.now() < this.#busyUntil ? 0 : REST_MS)
    const { hasDisks } = platform.setting
    const workload = this.#make.begin({ platform, hasDisks, chain, verdict, restMs, seed: platform.random.uint32() })
    this.#spans.push({ root, chain, workload })
    for (const caller of this.#callers) if (caller.process!.alive) workload.add(below(root, caller))
  }
}

/** The same caller, whose clients see only this subtree. */
function below(root: string, caller: Caller): Caller {
  const rooted =
    (open: Site['open'], isOwn: boolean): Site['open'] =>
    async options => {
      const zk = await open(options)
      // Only the client of `start()` tells the rest of the program that it stops, which else exits at its next write.
      const view = Object.assign(zk.chroot(root), { close: zk.close.bind(zk) })
      if (root === '/') return view
      await zk.create(root, undefined, { ifMissing: true }).catch(async error => {
        if (isOwn) await zk.close()
        throw error
      })
      return view
    }
  return {
    ...caller,
    open: rooted(caller.open, true),
    ...(caller.started && { started: rooted(caller.started, false) }),
  }
}
