/**
 * The ensembles that the pods of one service have founded, one after the other.
 * - A machine has a copy once it has served, until its data are gone.
 * - No ensemble is founded while a copy of an earlier one exists, and no copy changes its ensemble (P8).
 * - A member that stops gets no vote (P13).
 */
import type { CoreInitial } from '../../../../lib/host/open-peer.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { votersOf } from '../../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../../lib/model/members/member-list.ts'
import { sameZxid, ZERO } from '../../../../lib/model/zxid.ts'
import type { PeerObserver } from '../../../../lib/testing/virtual/virtual-peer.ts'
import { ListHistory } from '../list-history.ts'
import type { Cluster } from './cluster.ts'

/** The leader hears of a stop, and proposes what it has decided before, within so many mean delays. */
const NOTICE_DELAYS = 40

export interface Generation {
  /** The incarnations of the initial voters. */
  readonly initialVoters: string
  readonly history: ListHistory
  /** The paths of the acknowledged writes. */
  acknowledged: string[]
}

export class Generations implements PeerObserver {
  readonly all: Generation[] = []
  /** The machines whose peer is closing. */
  readonly stopsSince = new Map<PeerId, number>()
  readonly #cluster: Cluster
  readonly #running = new Map<PeerId, Generation>()
  readonly #copies = new Map<PeerId, Generation>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** The ensemble of the machine's last core. */
  of(machine: PeerId): Generation {
    return this.#running.get(machine)!
  }

  get hasCopy(): boolean {
    return this.#copies.size > 0
  }

  hasCopyAt(machine: PeerId): boolean {
    return this.#copies.has(machine)
  }

  forget(machine: PeerId): void {
    this.#copies.delete(machine)
  }

  started(machine: PeerId, { config }: CoreInitial): void {
    const { version, members } = config
    const { verdict } = this.#cluster
    const initialVoters = members.map(({ incarnation }) => incarnation).join()
    const generation = sameZxid(version, ZERO)
      ? (this.all.find(each => each.initialVoters === initialVoters) ?? this.#found(machine, initialVoters))
      : this.all.find(({ history }) => history.possible.some(list => firstId(list) === firstId(config)))
    if (generation === undefined) verdict.report('P8', `machine ${machine} has joined the ensemble of another service`)
    else this.#running.set(machine, generation)
  }

  readonly stepped: NonNullable<PeerObserver['stepped']> = (machine, core, ...step) => {
    const generation = this.#running.get(machine)
    generation?.history.stepped(machine, core, ...step)
    if (generation === undefined || !core.status.serving || this.#copies.get(machine) === generation) return
    for (const [holder, other] of this.#copies)
      if (other !== generation)
        this.#cluster.verdict.report('P8', `machine ${machine} serves another ensemble than machine ${holder} has`)
    this.#copies.set(machine, generation)
  }

  #checkPromotions(generation: Generation, before: DynamicConfig, next: DynamicConfig): void {
    const { ensemble, time, verdict, scenario } = this.#cluster
    const [former, voters] = [votersOf(before), votersOf(next)]
    // The successor of voters that leave may be the only member that comes back.
    const mayInherit = [...former].some(id => !next.members.some(member => member.id === id))
    for (const [machine, since] of this.stopsSince) {
      const member = next.members.find(({ id }) => id === ensemble.peer(machine).opened?.id)
      if (member === undefined || this.of(machine) !== generation || !voters.has(member.id) || former.has(member.id))
        continue
      const ms = time.now() - since
      if (ms > NOTICE_DELAYS * (scenario.networkMs + scenario.diskMs) && !(mayInherit && member.stay === 'permanent'))
        verdict.report('P13', `member ${member.id} gets a vote ${Math.round(ms)} ms after it has begun to stop`)
    }
  }

  #found(machine: PeerId, initialVoters: string): Generation {
    const { verdict } = this.#cluster
    this.#cluster.note(`machine ${machine} founds an ensemble`)
    this.#cluster.count('bootstraps')
    if (this.hasCopy)
      verdict.report('P8', `machine ${machine} founds an ensemble, while machines ${[...this.#copies.keys()]} have one`)
    const generation = { initialVoters, history: new ListHistory(verdict), acknowledged: [] }
    generation.history.onProposed = (before, next) => this.#checkPromotions(generation, before, next)
    this.all.push(generation)
    return generation
  }
}

/** The bootstrap id from before all recoveries. */
function firstId({ founding }: DynamicConfig): string | undefined {
  return founding?.split('<').at(-1)
}
