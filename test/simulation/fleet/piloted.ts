/** Machines whose peers have autopilot and the default timeouts, for scripted tests. */
import type { PeerOptions } from '../../../lib/index.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import { at, Machines } from '../join/machines.ts'

export const range = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index)

export class Piloted extends Machines {
  constructor(count: number, own: (machine: number) => Partial<PeerOptions>, seed?: number) {
    const join = () => at(...range(1, count).filter(each => this.machine(each).process && !this.machine(each).ended))
    super(count, machine => ({ join, bootstrap: { expect: 3 }, autopilot: true, ...own(machine) }), seed)
  }

  get leader() {
    return this.world.running.find(({ host }) => host!.core.leadership)!
  }

  get status() {
    return this.leader.host!.core.status
  }

  get list() {
    return this.status.appliedList
  }

  /** The numbers of their machines, in ascending order. */
  get voters(): number[] {
    const voters = this.list.members.filter(({ id }) => votersOf(this.list).has(id))
    return voters.map(({ address }) => Number(new URL(address).host)).sort((a, b) => a - b)
  }

  get followers(): number[] {
    return this.voters.filter(number => number !== this.leader.id)
  }
}
