/** A fleet with `join` and `autopilot` on virtual time, which counts its dials and the membership views that it sends. */
import { expect } from 'chai'
import type { PeerOptions } from '../../../lib/host/options/peer-options.js'
import type { PeerId } from '../../../lib/model/ids.js'
import { isMembershipView } from '../../../lib/platform/transport/membership-view.js'
import type { Connection } from '../../../lib/platform/transport/transport.js'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.js'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.js'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.js'

export interface Counts {
  dials: number
  views: number
}

export class CountedFleet {
  readonly time = new VirtualTime()
  readonly ensemble: VirtualEnsemble
  /** The machines that discovery lists. */
  readonly machines = new Set<VirtualPeer>()
  #counts: Counts = { dials: 0, views: 0 }
  #lastMachine = 0

  /** @param machinesMax how many machines are added in all */
  constructor(machinesMax: number, options: Partial<PeerOptions> = {}) {
    const join = () => [...this.machines].map(({ addressNumber }) => addressOf(addressNumber))
    const peer = { join, bootstrap: { expect: 3 }, autopilot: true, ...options } as const
    this.ensemble = new VirtualEnsemble({
      timeline: this.time,
      seed: 1,
      voters: machinesMax,
      networkMs: 1,
      diskMs: 1,
      peer,
    })
    const { network } = this.ensemble
    const transportOf = network.transport.bind(network)
    network.transport = (place, process) => {
      const transport = transportOf(place, process)
      const [dial, listen] = [transport.dial.bind(transport), transport.listen.bind(transport)]
      transport.dial = async (address, options) => {
        this.#counts.dials += 1
        return this.#counted(await dial(address, options))
      }
      transport.listen = accept => listen(connection => accept(this.#counted(connection)))
      return transport
    }
  }

  get voters(): VirtualPeer[] {
    return [...this.machines].filter(({ opened }) => ['leading', 'following'].includes(opened?.status.role ?? ''))
  }

  get observers(): VirtualPeer[] {
    const { voters } = this
    return [...this.machines].filter(machine => !voters.includes(machine))
  }

  /** Resolves with the new machines when they serve. */
  async add(count: number): Promise<VirtualPeer[]> {
    const added = Array.from({ length: count }, () => this.ensemble.peer(++this.#lastMachine as PeerId))
    for (const machine of added) this.machines.add(machine)
    await this.start(added)
    return added
  }

  async start(machines: readonly VirtualPeer[]): Promise<void> {
    await this.of(Promise.all(machines.map(machine => machine.start())))
    await this.until('they serve', () => machines.every(({ host }) => host?.core.status.serving))
  }

  async remove(machines: readonly VirtualPeer[]): Promise<void> {
    await this.of(Promise.all(machines.map(machine => machine.close())))
    for (const machine of machines) this.machines.delete(machine)
  }

  async count(work: () => Promise<unknown>): Promise<Counts> {
    this.#counts = { dials: 0, views: 0 }
    await work()
    return { ...this.#counts }
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    expect(await this.time.run(this.time.now() + 120_000, condition), what).to.equal(true)
  }

  async pass(ms: number): Promise<void> {
    await this.time.run(this.time.now() + ms)
  }

  async of<T>(work: Promise<T>): Promise<T> {
    let settled = false
    void Promise.allSettled([work]).then(() => (settled = true))
    await this.until('the call ends', () => settled)
    return work
  }

  #counted(connection: Connection): Connection {
    const send = connection.send.bind(connection)
    connection.send = parts => {
      if (isMembershipView(parts[0]!)) this.#counts.views += 1
      return send(parts)
    }
    return connection
  }
}
