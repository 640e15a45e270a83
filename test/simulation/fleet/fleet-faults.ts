/**
 * The faults of a fleet: crashes, partitions, lost disks and machines, new addresses, and the actions of operator.ts.
 * Data are destroyed only while every list that may be in force keeps a quorum. All else happens at any time.
 */
import { quorumOf } from '../../../lib/core/quorum/quorum.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { Fleet } from './fleet.ts'
import { REPLACE_AFTER_MS, TICK_MS } from './fleet-scenario.ts'
import { Operator } from './operator.ts'

/** For this long a leader may consider a destroyed member alive, and propose a list that relies on it. */
const UNNOTICED_MS = 8 * TICK_MS

export class FleetFaults {
  readonly counts = new Map<string, number>()
  readonly operator: Operator
  readonly #fleet: Fleet
  readonly #random: SeededRandom
  #noticedAt = 0
  #cancel: () => void

  /** Each returns whether it has happened. */
  readonly #faults: Record<string, (machine: VirtualPeer) => boolean> = {
    crash: machine => this.#crash(machine),
    restart: machine => this.#fleet.scenario.kind !== 'memory' && this.operator.restart(machine),
    // A new directory learns its address only from `members`.
    wipe: machine =>
      (this.#fleet.scenario.kind !== 'listed' || machine.addressNumber === machine.id) && this.#destroy(machine),
    replace: machine => this.#replace(machine),
    pause: machine => this.#pause(machine),
    partition: machine => this.#cut(this.#some(machine)),
    move: machine => this.#move([machine], 'away'),
    swap: machine => this.#move(this.#some(machine), 'around'),
    moveAll: () => this.#random.withProbability(0.3) && this.#move([...this.#fleet.machines], 'away'),
    scaleUp: () => this.operator.scaleUp(),
    leave: machine => this.#isNoticed && this.operator.dismiss(this.#some(machine)),
    reconfigure: machine => this.#isNoticed && this.operator.reconfigure(machine),
  }

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#random = new SeededRandom(fleet.scenario.seed, 'faults')
    this.operator = new Operator(fleet, this.#random)
    this.#cancel = this.#plan()
  }

  heal(): void {
    this.#cancel()
    this.#fleet.ensemble.network.heal()
    for (const machine of this.#fleet.machines) {
      machine.process?.resume()
      this.#fleet.keepDown(machine, 0)
    }
  }

  get #isNoticed(): boolean {
    return this.#fleet.time.now() >= this.#noticedAt
  }

  #plan(): () => void {
    const { time, scenario, ensemble, machines } = this.#fleet
    return time.after(this.#random.waiting(scenario.faultEveryMs), () => {
      const [name, cause] = this.#random.pick(Object.entries(this.#faults))
      const machine = (this.#random.withProbability(0.25) && this.#fleet.leader) || this.#random.pick([...machines])
      if (cause(machine)) {
        ensemble.note(`FAULT ${name}, machine ${machine.id}`)
        this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
      }
      this.#cancel = this.#plan()
    })
  }

  #some(machine: VirtualPeer): VirtualPeer[] {
    return [...this.#fleet.machines].filter(each => each === machine || this.#random.withProbability(0.25))
  }

  #lengthMs(): number {
    return this.#random.between(0, this.#random.pick([TICK_MS, 8 * TICK_MS, 2 * REPLACE_AFTER_MS]))
  }

  #crash(machine: VirtualPeer): boolean {
    if (this.#fleet.scenario.kind === 'memory') return this.#destroy(machine)
    machine.crash(this.#random.withProbability(0.3))
    this.#fleet.keepDown(machine, this.#lengthMs())
    return true
  }

  #destroy(machine: VirtualPeer): boolean {
    const { history, machines, time } = this.#fleet
    if (history.committed === undefined || !this.#isNoticed || this.operator.isChanging) return false
    const left = [...machines].filter(each => each !== machine && each.disk.whole).map(({ id }) => history.ids.get(id)!)
    const lists = history.possible.flatMap(list => [list, { ...list, members: list.former ?? list.members }])
    if (!lists.every(list => quorumOf(list).isQuorum(left))) return false
    machine.crash(this.#random.withProbability(0.3))
    machine.disk.wipe()
    this.#fleet.keepDown(machine, this.#lengthMs())
    this.#noticedAt = time.now() + UNNOTICED_MS
    return true
  }

  #replace(machine: VirtualPeer): boolean {
    if (!this.#destroy(machine)) return false
    this.#fleet.machines.delete(machine)
    this.operator.scaleUp()
    return true
  }

  #pause({ process }: VirtualPeer): boolean {
    process?.pause()
    this.#fleet.time.after(this.#lengthMs(), () => process?.resume())
    return process !== undefined
  }

  #cut(side: readonly VirtualPeer[]): boolean {
    const { machines, ensemble, time } = this.#fleet
    const [lengthMs, isOneWay] = [this.#lengthMs(), this.#random.withProbability(0.2)]
    const others = [...machines].filter(each => !side.includes(each))
    const ways = side.flatMap(one => others.map(other => [one.addressNumber, other.addressNumber] as const))
    for (const [from, to] of isOneWay ? ways : [...ways, ...ways.map(([from, to]) => [to, from] as const)]) {
      ensemble.network.block(from, to)
      time.after(lengthMs, () => ensemble.network.unblock(from, to))
    }
    ensemble.note(`machines ${side.map(({ id }) => id)} are cut off for ${Math.round(lengthMs)} ms`)
    return ways.length > 0
  }

  /** `around`: each gets the address of the next. */
  #move(machines: readonly VirtualPeer[], where: 'away' | 'around'): boolean {
    const { scenario, history } = this.#fleet
    // Until a list is in the log, the addresses in `members` must be right.
    if (scenario.kind === 'listed' && history.committed === undefined) return false
    const moved = machines.filter(machine => (scenario.kind !== 'listed' || machine.disk.whole) && this.#crash(machine))
    const places = moved.map(({ addressNumber }) => (where === 'away' ? this.#fleet.newPlace() : addressNumber))
    for (const [index, machine] of moved.entries()) machine.addressNumber = places[(index + 1) % places.length]!
    return moved.length > 0
  }
}
