/**
 * Causes every disk fault that test/simulation/README.md lists, and plays the operator of a peer that refuses to start.
 * - Only one disk at a time has damaged data, and none while another voter has no history yet.
 * - Entries whose loss may go unnoticed are also on the disks of a quorum of others.
 * - So each entry keeps a holder in every quorum, and damage that must be detected can be.
 */

import { storedVoterSets } from '../../../lib/model/messages/log-summary.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Ledger } from '../checkers/ledger.ts'
import type { Scenario } from '../scenario.ts'
import type { DamageKind } from '../world/disk/disk-damage.ts'
import type { DiskFault, WriteFault } from '../world/disk/simulated-disk.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World } from '../world/world.ts'
import { isQuorum, isQuorumOf, votersIn } from './quorum.ts'
import type { Schedule } from './schedule.ts'
import type { Strikes } from './strikes.ts'

export class DiskFaults {
  readonly counts = new Map<DiskFault, number>()
  readonly #world: World
  readonly #ledger: Pick<Ledger, 'falseStates' | 'falseDisks'>
  #active = true

  constructor(
    world: World,
    scenario: Scenario,
    schedule: Schedule,
    strikes: Strikes,
    ledger: Pick<Ledger, 'falseStates' | 'falseDisks'>,
  ) {
    this.#world = world
    this.#ledger = ledger
    world.observe({ diskFault: (_peer, fault) => this.#count(fault) })
    for (const peer of world.peers.values()) {
      peer.disk.mayLose = zxid => this.#othersHold(peer, zxid)
      peer.disk.mayDamage = () => this.#mayDamage(peer)
    }
    if (scenario.diskFaultEveryMs !== undefined && scenario.diskFaults.length > 0)
      schedule.series(
        'disk fault',
        scenario.diskFaultEveryMs,
        () => this.#active,
        random => {
          const kind = random.pick(scenario.diskFaults)
          const waits = strikes.wait(random, kind, peer => this.#cause(kind, random, peer))
          return waits ?? this.#cause(kind, random)
        },
      )
  }

  heal(): void {
    this.#active = false
    for (const { disk } of this.#world.peers.values()) {
      disk.full = false
      disk.failRead = false
      disk.failNext(undefined)
      disk.stall(0)
    }
  }

  /** What an operator does when a peer has refused to start. */
  attend(peer: SimulatedPeer): void {
    if (peer.refusedBy === 'DATA_CORRUPT') peer.disk.store.restoreIdentity()
  }

  #cause(kind: DiskFault, random: SeededRandom, aimed?: SimulatedPeer): string | undefined {
    const world = this.#world
    const leader = world.livePeers.find(each => each.core?.status.role === 'leading')
    const led = random.withProbability(0.3) ? leader : undefined
    const peer = aimed ?? led ?? random.pick([...world.peers.values()])
    const { disk } = peer
    // A fault that waited for its moment keeps waiting until it can have an effect.
    const isVain = (fault: WriteFault): boolean => !peer.isUp || (aimed !== undefined && !disk.awaits(fault))
    switch (kind) {
      case 'syncFails':
      case 'writeFails':
        if (isVain(kind)) return
        disk.failNext(kind)
        break
      case 'stuckDisk':
        if (!peer.isUp || (aimed !== undefined && disk.idle)) return
        disk.stall(world.outageMs(random.between(200, 6000)))
        break
      case 'readError':
        if (random.withProbability(0.5)) this.#crash(peer, random)
        disk.failRead = true
        break
      case 'fullDisk':
        disk.full = true
        world.after(world.outageMs(random.between(50, 3000)), () => {
          disk.full = false
        })
        break
      case 'lostWrite':
      case 'misdirectedWrite':
      case 'rotSnapshot': {
        if (isVain(kind)) return
        disk.failNext(kind)
        // The peer may be in another phase when the fault is done.
        const { leader } = peer.core!.status
        if (aimed !== undefined && leader !== undefined && random.withProbability(0.4))
          world.network.reset(peer.id, leader, 0)
        break
      }
      case 'oldCopy':
        disk.store.backUp()
        world.after(world.outageMs(random.between(100, 3000)), () => this.#damage(peer, kind, true, random))
        break
      case 'rotIdentity':
      case 'rotMark':
      case 'lostName':
        this.#damage(peer, kind, true, random)
        break
      case 'rotLog':
      case 'rotTree':
      case 'rotEpochs':
        if (aimed === undefined) this.#damage(peer, kind, random.withProbability(0.5), random)
        else if (!this.#damage(peer, kind, false, random, 300)) return
        break
      case 'tornWrite':
        // A torn write comes with a crash. So crash the peer at a moment when a write can tear.
        if (aimed === undefined || !peer.isUp || !disk.mayTear) return
        this.#crash(peer, random)
        break
      case 'unsyncedLost':
        return
    }
    return `${kind} ${peer.id}`
  }

  #damage(peer: SimulatedPeer, kind: DamageKind, atRest: boolean, random: SeededRandom, unseenMs = 2000): boolean {
    if (!this.#active) return false
    if (atRest) this.#crash(peer, random)
    if (!this.#mayDamage(peer) || !peer.disk.store.damage(kind)) return false
    // The limit on damage also holds for data at rest.
    if (!peer.isUp) peer.disk.store.settleFlaws(peer.disk.mayLose)
    if (!peer.disk.damaged) return false
    this.#count(kind)
    this.#world.struck(kind, peer)
    this.#world.note(`damage ${kind} ${peer.id}`)
    // Damage under a running peer is found at its next start.
    if (!atRest) this.#world.after(this.#world.outageMs(random.between(0, unseenMs)), () => this.#crash(peer, random))
    return true
  }

  #crash(peer: SimulatedPeer, random: SeededRandom): void {
    if (this.#active) peer.crash(random.withProbability(0.3))
  }

  #mayDamage(peer: SimulatedPeer): boolean {
    const all = [...this.#world.peers.values()]
    // A peer with a corrupted state cannot replace a peer whose data are damaged.
    if (this.#ledger.falseStates.size + this.#ledger.falseDisks.size > 0) return false
    const voters = this.#world.voterIds()
    const others = voters.filter(id => id !== peer.id)
    return voters.length > 1 && isQuorum(this.#world, others) && all.every(each => isWhole(this.#world, each))
  }

  #othersHold(peer: SimulatedPeer, zxid: Parameters<SimulatedPeer['disk']['covers']>[0]): boolean {
    const world = this.#world
    const holding = [...world.peers.values()]
      .filter(({ id, disk }) => id !== peer.id && !disk.damaged && disk.covers(zxid))
      .map(({ id }) => id)
    // A peer that loses a change of the voters goes back to the former ones, and may be a quorum of those by itself.
    const listThen = world.lists.at(zxid)
    if (votersIn(listThen).includes(peer.id) && !isQuorumOf(listThen, holding)) return false
    return !world.voterIds().includes(peer.id) || isQuorum(world, holding)
  }

  #count(fault: DiskFault): void {
    this.counts.set(fault, (this.counts.get(fault) ?? 0) + 1)
  }
}

/** The disk holds everything that it was given. A voter also needs a history, or the bootstrap marker (Z29). */
export function isWhole(world: World, { id, disk }: SimulatedPeer): boolean {
  return (
    !disk.damaged &&
    (disk.epochs.current > 0 || storedVoterSets(disk.epochs) !== undefined || !world.voterIds().includes(id))
  )
}
