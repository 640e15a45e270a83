/**
 * Watches every step of every core, and every acknowledged write.
 * - There is one leader in an epoch and one state at a zxid. An ensemble that is replaced commits nothing more (A1).
 * - Each new leader has every acknowledged write. Only a new ensemble after a crash may lack the last ones (A6).
 * - No leader lacks a write that has waited for the store, or that `durable()` has confirmed (A20).
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { bootstrapIdOf } from '../../../../lib/model/members/lineage.ts'
import { formatZxid, isAfter, ZERO, type Zxid } from '../../../../lib/model/zxid.ts'
import type { Timeline } from '../../../../lib/testing/virtual/timeline.ts'
import type { PeerObserver } from '../../../../lib/testing/virtual/virtual-peer.ts'
import type { Verdict } from '../../host/checkers/verdict.ts'

export interface Acknowledged {
  readonly path: string
  readonly at: number
  readonly ensemble: string | undefined
}

export class KeptWrites implements PeerObserver {
  /** The bootstrap ids of the ensembles that have served, in that order. */
  readonly ensembles: string[] = []
  /** Without those that a crash has lost. */
  acknowledged: Acknowledged[] = []
  lost = 0
  /** A new ensemble may lack the writes from this time on. */
  mayLoseFrom = Number.POSITIVE_INFINITY
  /** The row that a lost write breaks. */
  row = 'A1'
  /** The platform has reported the end of a voter that runs. Two leaders may then serve, and only A20 holds. */
  hasFalseReport = false
  readonly #durable: string[] = []
  /** The znodes with which the last ensemble has begun. */
  #inherited = new Set<string>()
  readonly #time: Timeline
  readonly #verdict: Verdict
  readonly #facts = new Map<string, unknown>()
  /** The ensemble that has proposed each znode last. */
  readonly #proposedIn = new Map<string, string>()
  readonly #applied = new Map<string, Zxid>()
  readonly #leading = new WeakSet<SteppedCore>()
  readonly #checked = new WeakMap<SteppedCore, Zxid>()

  constructor(time: Timeline, verdict: Verdict) {
    this.#time = time
    this.#verdict = verdict
  }

  /** The number of writes that the store has confirmed. */
  get confirmed(): number {
    return this.#durable.length
  }

  /** The answer of a replaced ensemble may arrive late. Its write is lost with the crash. */
  acknowledge(path: string, core?: SteppedCore): void {
    const ensemble = core ? bootstrapIdOf(core.status.appliedList) : this.#proposedIn.get(path)
    if (ensemble === undefined) this.#verdict.report('A1', `${path} is acknowledged, and no leader has proposed it`)
    if (ensemble === this.ensembles.at(-1)) this.acknowledged.push({ path, at: this.#time.now(), ensemble })
  }

  confirm(paths: readonly string[]): void {
    const isKept = (path: string) => this.#proposedIn.get(path) === this.ensembles.at(-1) || this.#inherited.has(path)
    const lost = paths.find(path => !isKept(path))
    if (lost !== undefined) this.#verdict.report('A20', `${lost} is confirmed as durable after a restore has lost it`)
    this.#durable.push(...paths)
  }

  stepped(machine: PeerId, core: SteppedCore, _input: unknown, _now: unknown, effects: readonly Effect[]): void {
    const { role, serving, epoch, applied, appliedList } = core.status
    const ensemble = bootstrapIdOf(appliedList)
    if (ensemble === undefined) return
    // A leader may propose and step down in one step, when its lease has ended.
    const hasLed = this.#leading.delete(core) || role === 'leading'
    if (role === 'leading') this.#leading.add(core)
    for (const effect of hasLed ? effects : []) {
      for (const { txn } of effect.kind === 'append' ? effect.proposals : [])
        if (txn.kind === 'create') this.#proposedIn.set(txn.path, ensemble)
    }
    if (!serving) return
    if (role === 'leading') {
      if (this.#agree(`the leader of epoch ${epoch} in ${ensemble}`, machine))
        this.#checkLeader(machine, core, ensemble)
      if (isAfter(applied, this.#applied.get(ensemble) ?? ZERO)) {
        this.#applied.set(ensemble, applied)
        if (ensemble !== this.ensembles.at(-1) && !this.hasFalseReport)
          this.#verdict.report('A1', `machine ${machine} commits ${formatZxid(applied)} in a replaced ensemble`)
      }
    }
    if (this.#checked.get(core) === applied) return
    this.#checked.set(core, applied)
    this.#agree(`the state at ${formatZxid(core.replica.zxid)} in ${ensemble}`, JSON.stringify(core.replica.digest))
  }

  #checkLeader(machine: PeerId, { replica }: SteppedCore, ensemble: string): void {
    const isNew = !this.ensembles.includes(ensemble)
    if (isNew) this.ensembles.push(ensemble)
    if (isNew) this.#inherited = new Set([...replica.tree.entries()].map(([path]) => path))
    const durable = this.#durable.find(path => replica.tree.get(path) === undefined)
    if (durable !== undefined) this.#verdict.report('A20', `machine ${machine} leads without the durable ${durable}`)
    const missing = new Set(this.acknowledged.filter(({ path }) => replica.tree.get(path) === undefined))
    const [first] = missing
    if (first !== undefined && !(isNew && first.at >= this.mayLoseFrom)) {
      const age = Math.round(this.#time.now() - first.at)
      this.#verdict.report(this.row, `machine ${machine} leads without ${first.path}, acknowledged ${age} ms ago`)
    }
    this.lost += missing.size
    this.acknowledged = this.acknowledged.filter(each => !missing.has(each))
  }

  /** True the first time. */
  #agree(what: string, value: unknown): boolean {
    const known = this.#facts.get(what)
    if (known === undefined) this.#facts.set(what, value)
    else if (known !== value) this.#verdict.report('A1', `${what} is both ${known} and ${value}`)
    return known === undefined
  }
}
