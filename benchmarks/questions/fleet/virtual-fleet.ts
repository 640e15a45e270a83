/** A fleet on virtual time, with a simulated network and disks. Its dials do not depend on the machine or its load. */
import type { PeerId } from '../../../lib/model/ids.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.ts'
import type { Fleet, FleetOptions } from './rollouts.ts'

const LIMIT_MS = 600_000

export class VirtualFleet implements Fleet {
  /** The address of each dial so far. */
  readonly dialled: string[] = []
  readonly #time = new VirtualTime()
  readonly #ensemble: VirtualEnsemble
  readonly #listed = new Set<VirtualPeer>()

  /** @param delayMs the delay of each message. By default it is random, and 1 ms in the mean. */
  constructor({ machines, inMemory }: FleetOptions, delayMs?: () => number) {
    const join = () => [...this.#listed].map(({ addressNumber }) => addressOf(addressNumber))
    const peer = { join, bootstrap: { expect: 3 }, autopilot: true, ...(inMemory && { dataDir: ':memory:' }) } as const
    const delays = { networkMs: 1, diskMs: 1, ...(delayMs && { delayMs }) }
    this.#ensemble = new VirtualEnsemble({ timeline: this.#time, seed: 1, voters: machines, peer, ...delays })
    const { network } = this.#ensemble
    const transportOf = network.transport.bind(network)
    network.transport = (place, process) => {
      const transport = transportOf(place, process)
      const dial = transport.dial.bind(transport)
      transport.dial = (address, options) => {
        this.dialled.push(address)
        return dial(address, options)
      }
      return transport
    }
  }

  get dials(): number {
    return this.dialled.length
  }

  machine(number: number): VirtualPeer {
    return this.#ensemble.peer(number as PeerId)
  }

  now(): number {
    return this.#time.now()
  }

  async pass(ms: number): Promise<void> {
    await this.#time.run(this.now() + ms)
  }

  start(machines: readonly number[]): Promise<void> {
    for (const number of machines) this.#listed.add(this.machine(number))
    return this.#forEach(machines, async machine => (await machine.start()).serving({ timeout: LIMIT_MS }))
  }

  stop(machines: readonly number[]): Promise<void> {
    return this.#forEach(machines, machine => machine.close().then(() => this.#listed.delete(machine)))
  }

  /** Lets time pass until the work is done on all these machines. */
  async #forEach(machines: readonly number[], work: (machine: VirtualPeer) => Promise<unknown>): Promise<void> {
    const done = Promise.all(machines.map(number => work(this.machine(number))))
    let isSettled = false
    void Promise.allSettled([done]).then(() => (isSettled = true))
    if (!(await this.#time.run(this.now() + LIMIT_MS, () => isSettled)))
      throw new Error(`machines ${machines} have not started or stopped within ${LIMIT_MS} ms`)
    await done
  }
}
