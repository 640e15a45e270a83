/** Faults that are aimed at one application. Each ends by itself, or with `heal`. */
import type { PeerId } from '../../../lib/model/ids.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import { type ClientFaultKind, clientFaultKinds } from '../host/host-scenario.ts'
import type { Site } from '../host/site.ts'
import type { Way } from './client-machine.ts'
import { WireSite } from './wire-site.ts'

const threadFaultKinds = ['stallClient', 'stallClient', 'isolateItsPeer'] as const

export class ClientFaults {
  readonly #ensemble: VirtualEnsemble
  /** Each ends an active fault. */
  readonly #ends = new Set<() => void>()

  constructor(ensemble: VirtualEnsemble) {
    this.#ensemble = ensemble
  }

  /** Undefined if the fault had no effect. */
  cause(site: Site, random: SeededRandom): ClientFaultKind | undefined {
    const { process } = site
    if (process === undefined || process.paused) return undefined
    const kind = random.pick(site instanceof WireSite ? clientFaultKinds : threadFaultKinds)
    if (kind === 'stallClient' || kind === 'sleepClient') {
      if (kind === 'stallClient') process.pause()
      else process.sleep()
      this.#later(random, () => process.resume('block'))
    } else if (kind === 'isolateItsPeer') {
      const peer = site instanceof WireSite ? site.machine.peer : site.home
      if (peer === undefined) return undefined
      this.#isolate(peer.id, random)
    } else if (site instanceof WireSite) this.#disconnect(kind, site, random)
    return kind
  }

  heal(): void {
    for (const end of this.#ends) end()
    this.#ends.clear()
  }

  /** The other peers stop receiving from this peer. It notices late, and answers its clients meanwhile. */
  #isolate(id: PeerId, random: SeededRandom): void {
    const { network, peers } = this.#ensemble
    for (const other of peers.keys()) network.block(id, other)
    this.#later(random, () => {
      for (const other of peers.keys()) network.unblock(id, other)
    })
  }

  #disconnect(kind: 'cutClient' | 'resetClient' | 'noNameServer', site: WireSite, random: SeededRandom): void {
    if (kind === 'cutClient') {
      const ways = random.pick([['to'], ['from'], ['to', 'from']])
      const peers = [...this.#ensemble.peers.keys()].filter(() => random.withProbability(0.7))
      const cuts = (way: Way, peer: PeerId): boolean => ways.includes(way) && peers.includes(peer)
      site.cuts.add(cuts)
      return this.#later(random, () => site.cuts.delete(cuts))
    }
    site.move(random.withProbability(0.5) ? 0 : random.between(0, 3000))
    if (kind === 'resetClient') return
    site.machine.hasNameServer = false
    this.#later(random, () => (site.machine.hasNameServer = true))
  }

  /** Mostly within a session timeout, and now and then after the longest. */
  #later(random: SeededRandom, end: () => void): void {
    this.#ends.add(end)
    this.#ensemble.timeline.after(random.between(10, random.pick([300, 1500, 6000])), () => {
      if (this.#ends.delete(end)) end()
    })
  }
}
