/**
 * An `Ensemble` on virtual time whose clients can also be network clients, or clients in another thread.
 * A client lives on a machine of its own, or in the process of a member. Then `partition`, `pause` and `kill` of
 * that member apply to it.
 */
import type { Client } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { type EnsembleOptions, resolveEnsembleOptions } from '../../../lib/testing/ensemble-options.ts'
import { Ensemble, startEnsemble } from '../../../lib/testing/open-ensemble.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Driver } from '../../../lib/testing/virtual/driver.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { ConnectOptions } from '../../../lib/zookeeper/client/connect-options.ts'
import { ApplicationThread } from './application-thread.ts'
import { ClientMachine } from './client-machine.ts'
import { clientPort } from './client-ports.ts'

/** Like `openEnsemble`. */
export function openChannelEnsemble(size: number, options: EnsembleOptions = {}): Promise<ChannelEnsemble> {
  const resolved = resolveEnsembleOptions(size, options)
  const peer = { ...resolved.peer, clientPort }
  return startEnsemble({ ...resolved, peer }, (world, driver) => new ChannelEnsemble(world, driver, resolved.seed))
}

export class ChannelEnsemble extends Ensemble {
  readonly #world: VirtualEnsemble
  readonly #random: SeededRandom

  constructor(world: VirtualEnsemble, driver: Driver, seed: number) {
    super(world, driver)
    this.#world = world
    this.#random = new SeededRandom(seed, 'channels')
  }

  /**
   * Calls `connect` in the process of member `id`.
   * @param servers `zk1`, `zk2` and so on, or `zk` for all. @default that member alone
   */
  connect<T = Uint8Array>(id: number, options: ConnectOptions<T> = {}, servers = `zk${id}`): Promise<Client<T>> {
    const ensemble = this.#world
    const home = ensemble.peer(id as PeerId)
    const machine = new ClientMachine({
      name: `client of ${id}`,
      ensemble,
      process: home.process!,
      random: this.#random,
      wayMs: 0.2,
      splitProbability: 0.1,
      isCut: (_, peer) => !ensemble.network.joins(home.id, peer),
    })
    return machine.connect(servers, options)
  }

  /** A machine for network clients, which no fault of a member affects. It cannot reach the members in `cut`. */
  machine(cut: ReadonlySet<number>): ClientMachine {
    const ensemble = this.#world
    return new ClientMachine({
      name: 'machine',
      ensemble,
      process: new VirtualProcess(ensemble.timeline, {}),
      random: this.#random,
      wayMs: 0.2,
      splitProbability: 0.1,
      isCut: (_, peer) => cut.has(peer),
    })
  }

  /** The other members receive nothing from this one until `heal`. It still receives from them. */
  mute(id: number): void {
    for (const other of this.#world.peers.keys()) this.#world.network.block(id as PeerId, other)
  }

  /** Opens a client in the application's thread of member `id`. The ensemble needs `peer: { thread: true }`. */
  threadClient<T = Uint8Array>(id: number, options: ClientOptions<T> = {}): Promise<Client<T>> {
    return ApplicationThread.of(this.#world.peer(id as PeerId), this.#world.timeline, this.#random)!.client(options)
  }
}
