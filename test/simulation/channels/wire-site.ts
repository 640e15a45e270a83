/** An application on a machine of its own, which uses `connect`. */

import type { Client } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Identities } from '../../../lib/model/tree/acl.ts'
import { digestOf } from '../../../lib/platform/auth/digest.ts'
import { attachBusNetwork } from '../../../lib/platform/transport/bus-network.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { virtualBusNetwork } from '../../../lib/testing/virtual/virtual-bus-network.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { HostScenario } from '../host/host-scenario.ts'
import { PEOPLE } from '../host/occasional-calls.ts'
import type { Service, Site } from '../host/site.ts'
import { CLIENT_ADDRESS, ClientMachine, type Way } from './client-machine.ts'
import { sasl } from './client-ports.ts'

/** The machine of each bus. No fault of a member cuts it off. */
const OUTSIDE = 200 as PeerId

export class WireSite implements Site {
  readonly name: string
  readonly home = undefined
  readonly ready = true
  readonly process: VirtualProcess
  readonly machine: ClientMachine
  /** Each returns whether a fault cuts this route. */
  readonly cuts = new Set<(way: Way, peer: PeerId) => boolean>()
  readonly #servers: string
  readonly #hasSasl: boolean

  constructor(
    name: string,
    { drift, networkMs }: Pick<HostScenario, 'drift' | 'networkMs'>,
    ensemble: VirtualEnsemble,
    random: SeededRandom,
  ) {
    this.name = name
    this.process = new VirtualProcess(ensemble.timeline, { rate: 1 + random.between(-drift, drift), sleeps: true })
    attachBusNetwork(this.process.clock, virtualBusNetwork(ensemble.network, OUTSIDE, this.process))
    this.machine = new ClientMachine({
      name,
      ensemble,
      process: this.process,
      random,
      wayMs: random.pick([networkMs, 3]),
      splitProbability: random.pick([0, 0.05, 0.3]),
      isCut: (way, peer) => [...this.cuts].some(cuts => cuts(way, peer)),
    })
    const each = [...ensemble.peers.keys()].map(id => `zk${id}`).join()
    this.#servers = random.pick([each, 'zk', `unknown,${each}`])
    this.#hasSasl = random.withProbability(0.3)
  }

  identities(wanted: Identities): Identities {
    return [{ scheme: 'ip', id: CLIENT_ADDRESS }, ...wanted.filter(({ scheme }) => scheme === 'digest')]
  }

  async open<T>({ identities, ...options }: ClientOptions<T>, service?: Service): Promise<Client<T>> {
    const known = PEOPLE.filter(each => identities?.some(({ id }) => id === digestOf(each)))
    const auth = known.map(credentials => ({ scheme: 'digest', credentials }))
    // A client gets another session on a read-only server. The checkers follow sessions only if it renews them.
    const readOnly = service?.contentWithReads === true && options.onExpiry === 'renew'
    const proofs = identities === undefined && this.#hasSasl ? { sasl } : { auth }
    const client = await this.machine.connect(this.#servers, { ...options, ...proofs, readOnly })
    client.state$.subscribe(state => {
      // The answer to close() may come together with earlier answers, which the checkers check a microtask later.
      if (state !== 'closed') service?.served(state === 'suspended')
    })
    return client
  }

  move(peerHearsMs: number): boolean {
    const { sockets } = this.machine
    for (const socket of sockets) socket.fail('ECONNRESET', peerHearsMs)
    return sockets.size > 0
  }
}
