/** The network of the buses in an ensemble for tests. Their connections suffer the faults of their machines. */
import type { PeerId } from '../../model/ids.ts'
import type { BusEndpoint, BusInstance, BusNetwork } from '../../platform/transport/bus-network.ts'
import type { VirtualNetwork } from './virtual-network.ts'
import type { VirtualProcess } from './virtual-process.ts'
import { addressOf, type Listener, VirtualTransport } from './virtual-transport.ts'

/** The instances that listen, by id. */
type Listeners = Map<string, { readonly listener: Listener; readonly key: () => Uint8Array }>

const listenersIn = new WeakMap<VirtualNetwork, Listeners>()

export function virtualBusNetwork(network: VirtualNetwork, machine: PeerId, process: VirtualProcess): BusNetwork {
  const listeners: Listeners = listenersIn.getOrInsertComputed(network, () => new Map())

  async function open({ id, key, accept }: BusInstance): Promise<BusEndpoint> {
    let target = ''
    const listenerOf = (other: string) => (): Listener | undefined => {
      const found = listeners.get(other)
      return found && Buffer.compare(found.key(), key) === 0 ? found.listener : undefined
    }
    const transport = new VirtualTransport(machine, process, {
      listen: listener => listeners.set(id, { listener: { ...listener, isAuthenticated: true }, key: () => key }),
      unlisten: () => listeners.delete(id),
      dial: (to, opened, failed) => network.dial(machine, process, to, listenerOf(target), opened, failed),
    })
    if (accept !== undefined) await transport.listen(accept)
    return {
      address: accept && `${machine}`,
      dial(other, address, signal) {
        target = other
        return transport.dial(addressOf(Number(address) as PeerId), { signal })
      },
      replaceKey(next) {
        key = next
      },
      close: () => transport.close(),
    }
  }

  return { afterLoop: callback => process.clock.afterLoop(callback), open }
}
