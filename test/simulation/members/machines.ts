/**
 * The machines of an ensemble whose members change: which of them run, and with which list each starts.
 * - A machine is switched on before it joins, or after a list has named it.
 * - A removed machine is switched off as soon as the change is complete, or later, or never.
 * - A machine that returns has its old disk or an empty one.
 * - A peer starts with the first list, any later one, or that of a joining peer.
 */

import type { PeerId } from '../../../lib/model/ids.ts'
import type { EnsembleConfig } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Faults } from '../faults/faults.ts'
import { isQuorum, votersIn } from '../faults/quorum.ts'
import type { MemberPlan } from '../scenario.ts'
import { describeList, memberOf } from '../world/member-lists.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World, WorldObserver } from '../world/world.ts'
import { LinkRule } from './link-rule.ts'

export class Machines implements WorldObserver {
  readonly #world: World
  readonly #plan: MemberPlan
  readonly #faults: Faults
  readonly #links: LinkRule
  readonly #random: SeededRandom

  constructor(world: World, plan: MemberPlan, faults: Faults) {
    this.#world = world
    this.#plan = plan
    this.#faults = faults
    this.#links = new LinkRule(world)
    this.#random = new SeededRandom(world.options.seed, 'machines')
    world.observe(this)
    for (const peer of world.peers.values()) {
      peer.isOff = !this.#isListed(peer.id)
      if (plan.enabledAtMs > 0) world.after(plan.enabledAtMs + this.#random.waiting(30), () => peer.crash(false))
    }
  }

  opening(peer: SimulatedPeer): void {
    const { protocol, now } = this.#world
    const config = this.#listFor(peer)
    peer.options = {
      ...peer.options,
      config,
      protocol: { ...protocol, reconfigEnabled: now >= this.#plan.enabledAtMs },
    }
    const known = sameZxid(config.version, ZERO) ? '' : ', known to be committed'
    this.#world.note(`${peer.id} starts with ${describeList(config)}${known}`)
  }

  listProposed(): void {
    this.#world.after(this.#random.waiting(30), () => this.#switchOnListed())
  }

  listCommitted({ former }: DynamicConfig): void {
    const random = this.#random
    this.#world.after(random.withProbability(0.5) ? 0 : random.waiting(30), () => {
      this.#switchOnListed()
      if (former !== undefined || !this.#faults.active) return
      for (const peer of this.#world.peers.values()) {
        if (this.#isListed(peer.id)) continue
        if (peer.isOff && random.withProbability(0.3)) this.#switchOn(peer)
        else if (!peer.isOff && random.withProbability(this.#plan.switchedOff)) this.#switchOff(peer)
      }
    })
  }

  #isListed(id: PeerId): boolean {
    const { possible } = this.#world.lists
    return possible.some(({ members, former = [] }) => [...members, ...former].some(each => each.id === id))
  }

  #switchOnListed(): void {
    for (const peer of this.#world.peers.values()) if (peer.isOff && this.#isListed(peer.id)) this.#switchOn(peer)
  }

  #switchOn(peer: SimulatedPeer): void {
    peer.isOff = false
    this.#faults.start(peer)
  }

  #switchOff(peer: SimulatedPeer): void {
    this.#world.note(`${peer.id} is switched off`)
    peer.isOff = true
    peer.crash(this.#random.withProbability(0.3))
    if (this.#random.withProbability(0.5)) peer.wipe()
  }

  #listFor(peer: SimulatedPeer): EnsembleConfig {
    const world = this.#world
    const random = this.#random
    const { committed, present } = world.lists
    const { knowing } = this.#links
    // Members with a history that cannot link would wait for an operator.
    const mayDiffer = committed.length > 0 && (isEmpty(peer) || isQuorum(world, knowing))
    const chosen = mayDiffer ? random.pick([world.config, present, random.pick(committed)]) : peer.options.config
    const isNamed = chosen.members.some(({ id }) => id === peer.id)
    const own = isNamed ? [] : [memberOf(peer.id, random.pick(['observer', 'participant']))]
    const members = [...chosen.members, ...own].sort((a, b) => a.id - b.id)
    const written = { version: ZERO, members }
    const isUpdated = committed.length > 0 && (this.#wouldFound(written) || random.withProbability(0.3))
    return isUpdated ? { version: present.version, members } : written
  }

  /** If all voters of a list are empty at once, they are indistinguishable from the voters of a new ensemble. */
  #wouldFound(list: EnsembleConfig): boolean {
    return votersIn(list).every(id => isEmpty(this.#world.peer(id)))
  }
}

function isEmpty({ disk }: SimulatedPeer): boolean {
  return sameZxid(disk.last, ZERO)
}
