/**
 * Faults that wait for a change of voters: for the proposal or the commit of either of its two txns.
 * A change takes a few milliseconds, so faults at random times nearly always miss it.
 */
import type { PeerId } from '../../../lib/model/ids.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { isWhole } from '../faults/disk-faults.ts'
import { isQuorum, votes } from '../faults/quorum.ts'
import type { Schedule } from '../faults/schedule.ts'
import type { Strikes } from '../faults/strikes.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'

export const memberFaultKinds = [
  'crashProposer',
  'cutProposer',
  'cutOldFromNew',
  'crashSome',
  'stallDisks',
  'replaceDisk',
] as const
type MemberFault = (typeof memberFaultKinds)[number]

interface Change {
  readonly proposer: SimulatedPeer
  readonly list: DynamicConfig
}

export class MemberFaults implements WorldObserver {
  readonly #strikes: Strikes
  readonly #schedule: Schedule
  readonly #probability: number
  #change: Change | undefined
  #moments = 0

  /** @param probability of a fault at each of the four moments of a change. */
  constructor(strikes: Strikes, schedule: Schedule, probability: number) {
    this.#strikes = strikes
    this.#schedule = schedule
    this.#probability = probability
    strikes.world.observe(this)
  }

  listProposed(proposer: SimulatedPeer, list: DynamicConfig, before: DynamicConfig): void {
    this.#change = (list.former ?? before.former) && { proposer, list }
    this.#aim()
  }

  listCommitted(): void {
    this.#aim()
  }

  #aim(): void {
    const change = this.#change
    if (change === undefined) return
    const name = `fault in a change ${++this.#moments}`
    const random = this.#schedule.stream(name)
    if (!random?.withProbability(this.#probability)) return
    const { world } = this.#strikes
    const { networkMs, diskMs } = world.options
    world.after(random.withProbability(0.5) ? 0 : random.waiting(networkMs + diskMs), () => {
      if (!this.#strikes.active) return
      const kind = random.pick(memberFaultKinds)
      const struck = this.#cause(kind, change, random)
      if (struck.length === 0) return
      this.#strikes.hit(kind)
      this.#schedule.record(name, `${kind} ${struck.map(({ id }) => id)}`)
    })
  }

  /** Returns the peers that it has struck. */
  #cause(kind: MemberFault, { proposer, list }: Change, random: SeededRandom): readonly SimulatedPeer[] {
    const { world } = this.#strikes
    const share = random.pick([0.3, 0.6, 1])
    const some = world.livePeers.filter(() => random.withProbability(share))
    switch (kind) {
      case 'crashProposer':
        proposer.crash(random.withProbability(0.2))
        return [proposer]
      case 'cutProposer':
        return this.#cut(id => id === proposer.id || random.withProbability(0.15), random)
      case 'cutOldFromNew':
        return this.#cut(id => list.members.some(each => each.id === id && votes(each)), random)
      case 'crashSome':
        for (const peer of some) peer.crash(false)
        return some
      case 'stallDisks':
        for (const { disk } of some) disk.stall(random.between(10, 200))
        return some
      case 'replaceDisk': {
        const peer = random.pick([...world.peers.values()])
        const left = world.voterIds().filter(id => id !== peer.id && isWhole(world, world.peer(id)))
        if (!peer.isUp || !isWhole(world, peer) || !isQuorum(world, left)) return []
        peer.crash(random.withProbability(0.5))
        peer.wipe()
        return [peer]
      }
    }
  }

  /** The peers outside notice the cut at once and elect. Those inside may notice it much later. */
  #cut(isInside: (id: PeerId) => boolean, random: SeededRandom): readonly SimulatedPeer[] {
    const { network, peers } = this.#strikes.world
    const inside = [...peers.values()].filter(({ id }) => isInside(id))
    const outside = [...peers.values()].filter(each => !inside.includes(each))
    const ms = random.between(200, 3000)
    for (const { id: a } of outside)
      for (const { id: b } of inside) {
        network.block(a, b)
        network.block(b, a)
        network.reset(a, b, random.pick([0, 300]))
        this.#strikes.lasting(ms, () => {
          network.unblock(a, b)
          network.unblock(b, a)
        })
      }
    return inside
  }
}
