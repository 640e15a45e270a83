/**
 * Injects faults into a world of real peers, one after another, until it is stopped. Then it heals the world. Each
 * fault draws from its own random stream (../faults/schedule.ts).
 */
import type { PeerId } from '../../../lib/model/ids.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { ClientFaults } from '../channels/client-faults.ts'
import type { Schedule } from '../faults/schedule.ts'
import type { HostFaultKind, HostScenario } from './host-scenario.ts'
import type { Site } from './site.ts'

const PLENTY = 1024 ** 4
/** Mean time between two sleeps of machines. */
const SLEEP_EVERY_MS = 1000
const CLIENT_FAULT_EVERY_MS = 600

export class HostFaults {
  readonly counts = new Map<HostFaultKind, number>()
  /** Faults of applications mostly hit these sites, if there are any. */
  aimsAt: (site: Site) => boolean = () => false
  readonly #ofClients: ClientFaults
  readonly #ensemble: VirtualEnsemble
  readonly #roaming: readonly Site[]
  readonly #time: VirtualTime
  readonly #schedule: Schedule
  readonly #calm: boolean
  #active = true
  #restarting = true

  constructor(
    ensemble: VirtualEnsemble,
    sites: readonly Site[],
    time: VirtualTime,
    scenario: Pick<HostScenario, 'faultEveryMs' | 'faults' | 'sleeps' | 'channel'>,
    schedule: Schedule,
  ) {
    this.#ensemble = ensemble
    this.#roaming = sites.filter(site => site.move !== undefined)
    this.#ofClients = new ClientFaults(ensemble)
    this.#time = time
    this.#schedule = schedule
    const { faultEveryMs, faults, sleeps, channel } = scenario
    this.#calm = (faultEveryMs === undefined || (faults.length === 0 && channel === undefined)) && !sleeps
    const series = (name: string, everyMs: number, cause: (random: SeededRandom) => string | undefined): void =>
      schedule.series(name, everyMs, () => this.#active, cause)
    if (faultEveryMs !== undefined && faults.length > 0)
      series('fault', faultEveryMs, random => this.#cause(random.pick(faults), random))
    if (faultEveryMs !== undefined && channel !== undefined)
      series('client fault', CLIENT_FAULT_EVERY_MS, random => this.#hit(sites, random))
    if (sleeps) series('sleep', SLEEP_EVERY_MS, random => this.#cause('sleep', random))
    this.#lookForTheDead(1)
  }

  /** No fault occurs: the seed has none, or the world is healed. */
  get quiet(): boolean {
    return this.#calm || !this.#active
  }

  heal(): void {
    this.#active = false
    this.#ofClients.heal()
    this.#ensemble.network.heal()
    this.#ensemble.slowness = 1
    for (const peer of this.#peers) {
      peer.process?.resume()
      peer.disk.release()
      peer.disk.failNext = false
      peer.disk.failRead = false
      peer.disk.full = false
      peer.disk.freeBytes = PLENTY
    }
  }

  stopRestarting(): void {
    this.#restarting = false
  }

  start(peer: VirtualPeer): void {
    // A peer may crash while it starts.
    peer.start().catch(() => undefined)
  }

  get #peers(): VirtualPeer[] {
    return [...this.#ensemble.peers.values()]
  }

  /** Restarts peers that are down or have failed, after a while, as a supervisor does. */
  #lookForTheDead(look: number): void {
    this.#time.after(50, () => {
      if (!this.#restarting) return
      for (const peer of this.#peers) {
        const dead = peer.process === undefined || (peer.starts > 0 && peer.ended)
        if (!dead) continue
        const random = this.#schedule.aftermath(`look ${look} at ${peer.id}`)
        if (random.withProbability(this.#active ? 0.1 : 0.5)) this.start(peer)
      }
      this.#lookForTheDead(look + 1)
    })
  }

  #hit(sites: readonly Site[], random: SeededRandom): string | undefined {
    const aimed = sites.filter(this.aimsAt)
    const site = random.pick(aimed.length > 0 && random.withProbability(0.8) ? aimed : sites)
    const kind = this.#ofClients.cause(site, random)
    return kind && this.#caused(kind, site.name)
  }

  #caused(kind: HostFaultKind, where: string): string {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
    return `${kind} ${where}`
  }

  /** Describes the fault. Undefined if it had no effect. */
  #cause(kind: HostFaultKind, random: SeededRandom): string | undefined {
    const { network } = this.#ensemble
    const peer = random.pick(this.#peers)
    const leader = this.#ensemble.running.find(each => each.opened!.status.role === 'leading') ?? peer
    const target = random.withProbability(0.4) ? leader : peer
    // A single peer is its own `other`. Faults that take two peers then have no effect.
    const other = random.pick(this.#peers.length > 1 ? this.#peers.filter(each => each !== target) : this.#peers)
    const ids = this.#peers.map(({ id }) => id)
    switch (kind) {
      case 'crash':
      case 'crashSilently':
        if (target.process === undefined) return
        target.crash(kind === 'crashSilently')
        break
      case 'crashAll':
        if (random.withProbability(0.5)) return
        for (const each of this.#peers) each.crash(random.withProbability(0.3))
        break
      case 'resetLink':
        if (!network.reset(target.id, other.id, 0)) return
        break
      case 'halfOpenLink':
        if (!network.reset(target.id, other.id, random.between(100, 3000))) return
        break
      case 'damagedFrame':
        if (!network.damage(target.id, other.id, random.pick(['cut', 'flipped']))) return
        break
      case 'narrowLink':
      case 'crumblingLink':
        if (target === other) return
        // From one byte at a time up to a rate at which a snapshot takes seconds.
        network.narrow(
          target.id,
          other.id,
          kind === 'crumblingLink'
            ? { bytes: 1, everyMs: random.between(0, 0.2) }
            : { bytes: 20 + random.below(2000), everyMs: random.between(1, 10) },
        )
        this.#time.after(kind === 'crumblingLink' ? random.between(10, 100) : random.between(50, 3000), () =>
          network.widen(target.id, other.id),
        )
        break
      case 'partition': {
        const side = ids.filter(() => random.withProbability(0.5))
        const there = ids.filter(id => !side.includes(id))
        for (const a of side) for (const b of there) this.#cut(a, b, true, random)
        this.#later(random, () => network.heal())
        break
      }
      case 'oneWayPartition':
        if (target === other) return
        network.block(target.id, other.id)
        this.#later(random, () => network.unblock(target.id, other.id))
        break
      case 'clog':
        if (target === other) return
        network.block(target.id, other.id)
        this.#time.after(random.between(5, 300), () => network.unblock(target.id, other.id))
        break
      case 'isolateLeader':
        for (const id of ids) if (id !== leader.id) this.#cut(leader.id, id, random.withProbability(0.7), random)
        this.#later(random, () => network.heal())
        break
      case 'slowNetwork':
        this.#ensemble.slowness = random.between(2, 40)
        this.#later(random, () => {
          this.#ensemble.slowness = 1
        })
        break
      case 'slowDisk':
        for (const each of this.#peers) if (random.withProbability(0.5)) each.disk.slowness = random.between(2, 100)
        this.#later(random, () => {
          for (const each of this.#peers) each.disk.slowness = 1
        })
        break
      case 'diskError':
        if (target.process === undefined) return
        target.disk.failNext = true
        break
      case 'readError':
        target.disk.failRead = true
        // Without a crash, the next read is of history or of a snapshot for another peer.
        if (random.withProbability(0.5)) target.crash(false)
        break
      case 'stuckDisk':
        target.disk.stall(random.between(200, 6000))
        break
      case 'fullDisk':
        target.disk.full = true
        this.#later(random, () => {
          target.disk.full = false
        })
        break
      case 'damagedDisk':
      case 'wipedDisk':
        if (!this.#mayDamage) return
        target.crash(random.withProbability(0.3))
        if (kind === 'damagedDisk') target.disk.corrupt()
        else target.disk.wipe()
        break
      case 'lowDisk':
        target.disk.freeBytes = 1000
        this.#later(random, () => {
          target.disk.freeBytes = PLENTY
        })
        break
      case 'pause':
        if (target.process === undefined || target.process.paused) return
        target.process.pause()
        // Up to ten session timeouts. All timers of the process are then due at once.
        this.#time.after(random.withProbability(0.3) ? random.between(1000, 10_000) : random.between(50, 3000), () =>
          target.process?.resume(),
        )
        break
      case 'stall':
        if (target.process === undefined || target.process.paused) return
        target.process.pause()
        this.#time.after(random.withProbability(0.3) ? random.between(1000, 10_000) : random.between(50, 3000), () =>
          target.process?.resume('block'),
        )
        break
      case 'sleep': {
        // One machine at a time: the others must continue without it and end its sessions.
        if (target.process === undefined || this.#peers.some(({ process }) => process?.paused)) return
        const sleepMs = random.between(500, 10_000)
        target.process.sleep()
        for (const id of ids) if (id !== target.id) this.#cut(target.id, id, true, random)
        // The network comes back some time after the machine.
        this.#time.after(sleepMs + random.between(0, 2000), () => {
          for (const id of ids) {
            network.unblock(target.id, id)
            network.unblock(id, target.id)
          }
        })
        this.#time.after(sleepMs, () => target.process?.resume())
        break
      }
      case 'wallClockStep':
        target.process?.stepWall(Math.floor(random.between(-1, 1) * 10 ** random.between(1, 10)))
        break
      case 'moveSession':
        if (this.#roaming.length === 0) return
        if (!random.pick(this.#roaming).move!(random.withProbability(0.5) ? 0 : random.between(0, 3000))) return
        break
      case 'gracefulClose':
        if (target.opened === undefined || target.process!.paused) return
        target.close().catch(() => undefined)
        break
    }
    return this.#caused(kind, `${target.id} ${other.id}`)
  }

  /** One disk at a time, and only while every voter has a history. Each entry then keeps a holder in every quorum. */
  get #mayDamage(): boolean {
    const { voters } = this.#ensemble
    return voters.length > 1 && voters.every(id => this.#ensemble.peer(id).disk.whole)
  }

  #cut(a: PeerId, b: PeerId, bothWays: boolean, random: SeededRandom): void {
    const { network } = this.#ensemble
    network.block(a, b)
    if (bothWays) network.block(b, a)
    if (random.withProbability(0.5)) network.reset(a, b, random.between(0, 500))
  }

  #later(random: SeededRandom, heal: () => void): void {
    this.#time.after(random.between(50, 3000), heal)
  }
}
