/** A program on another machine, which reaches the fleet by `connect()`. Its leases can outlive every instance. */
import type { Client } from '../../../../lib/client/client.ts'
import type { ClientOptions } from '../../../../lib/client/values/client-options.ts'
import { attachBusNetwork } from '../../../../lib/platform/transport/bus-network.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { virtualBusNetwork } from '../../../../lib/testing/virtual/virtual-bus-network.ts'
import { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'
import { ClientMachine, type Way } from '../../channels/client-machine.ts'
import { sasl } from '../../channels/client-ports.ts'
import { OUTSIDE, type Platform } from '../platform.ts'
import type { Caller } from './workloads.ts'

export class OutsideClient implements Caller {
  readonly name: string = 'outside'
  readonly home = undefined
  readonly ready = true
  readonly process: VirtualProcess
  /** No bytes pass these ways. */
  readonly cut = new Set<Way>()
  readonly #machine: ClientMachine

  constructor({ time, ensemble }: Platform, seed: number) {
    this.process = new VirtualProcess(time, { sleeps: true })
    attachBusNetwork(this.process.clock, virtualBusNetwork(ensemble.network, OUTSIDE, this.process))
    this.#machine = new ClientMachine({
      ...{ name: this.name, ensemble, process: this.process, wayMs: 2, splitProbability: 0.05 },
      random: new SeededRandom(seed, this.name),
      isCut: way => this.cut.has(way),
      listed: () => ensemble.running.map(({ id }) => id),
    })
  }

  readonly open = <T>({ identities: _, ...options }: ClientOptions<T>): Promise<Client<T>> =>
    this.#machine.connect('zk', { ...options, sasl })
}
