/** A worker that is no member. It runs the real `connect()` with a store: it reads the record, and dials peer ports. */
import type { Client } from '../../../../../lib/client/client.ts'
import type { ClientOptions } from '../../../../../lib/client/values/client-options.ts'
import type { PeerId } from '../../../../../lib/model/ids.ts'
import { attachBusNetwork } from '../../../../../lib/platform/transport/bus-network.ts'
import { SeededRandom } from '../../../../../lib/testing/seeded-random.ts'
import { virtualBusNetwork } from '../../../../../lib/testing/virtual/virtual-bus-network.ts'
import { VirtualProcess } from '../../../../../lib/testing/virtual/virtual-process.ts'
import { openFleetConnection } from '../../../../../lib/zookeeper/client/fleet/open-fleet.ts'
import { OUTSIDE, type Platform } from '../../platform.ts'
import { SECRET } from '../instance.ts'
import type { Setting } from '../setting.ts'
import type { VirtualStore } from '../virtual-store.ts'
import type { Caller } from '../workloads.ts'

interface Fleet extends Platform {
  readonly setting: Setting
  readonly store: VirtualStore
}

/** All of them run on the machine `OUTSIDE`. */
export class StoreClient implements Caller {
  readonly name: string
  readonly home = undefined
  readonly ready = true
  readonly process: VirtualProcess
  /** Stands for the signal of `start()`. */
  readonly stopping = new AbortController()
  readonly #fleet: Fleet
  readonly #random: SeededRandom

  constructor(fleet: Fleet, name: string) {
    this.name = name
    this.process = new VirtualProcess(fleet.time, { sleeps: true })
    this.#fleet = fleet
    this.#random = new SeededRandom(fleet.setting.seed, name)
    attachBusNetwork(this.process.clock, virtualBusNetwork(fleet.ensemble.network, OUTSIDE, this.process))
  }

  readonly open = <T>({ identities: _, ...options }: ClientOptions<T>): Promise<Client<T>> => {
    const [{ ensemble, store, verdict }, { process }] = [this.#fleet, this]
    const writes = async () => void verdict.report('A31', `${this.name} writes to the store`)
    return openFleetConnection(
      { ...store.reader(ensemble.peer(OUTSIDE), process), write: writes, delete: writes },
      { ...options, secret: SECRET, logger: this.#fleet.loggerOf(OUTSIDE) },
      {
        transport: ensemble.network.transport(OUTSIDE, process),
        clock: process.clock,
        random: this.#random,
        stopping: this.stopping.signal,
      },
    )
  }

  /** No bytes pass between its machine and these addresses, until the fleet heals. */
  cutFrom(addresses: Iterable<PeerId> = this.#fleet.ensemble.peers.keys()): void {
    const { network } = this.#fleet.ensemble
    for (const address of addresses) {
      network.block(OUTSIDE, address)
      network.block(address, OUTSIDE)
    }
  }
}
