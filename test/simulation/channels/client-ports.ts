/**
 * The real client port of a virtual peer. It listens nowhere: client-machine.ts hands it the sockets.
 * It is made for the first client, and closes with its host.
 */

import { clientPortDependencies } from '../../../lib/compose.ts'
import type { PeerHost } from '../../../lib/host/peer-host.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { ClientPort } from '../../../lib/zookeeper/server/client-port.ts'

export const sasl = { username: 'carol', password: 'c' }
/** The option that the peers need. */
export const clientPort = { port: 2181, sasl: { users: { [sasl.username]: sasl.password } } }

const dependencies = new WeakMap<PeerHost, ClientPort>()

/** The port as the peer's status and its entry in the member list name it. */
export function statedClientPort(
  peer: VirtualPeer,
): Pick<ClientPort, 'address' | 'secureAddress' | 'view' | 'certificates'> {
  return {
    address: { host: `10.0.0.${peer.id}`, port: clientPort.port },
    secureAddress: undefined,
    certificates: undefined,
    get view() {
      return clientPortOf(peer)!.view
    },
  }
}

/** Undefined while the peer accepts no connections. */
export function clientPortOf({ host, options }: VirtualPeer): ClientPort | undefined {
  if (host?.lifecycle.state !== 'running' || options?.clientPort === undefined) return undefined
  if (dependencies.has(host)) return dependencies.get(host)
  const port = new ClientPort(clientPortDependencies(host, options))
  dependencies.set(host, port)
  void host.openEndpoint({ open: () => Promise.resolve(), close: () => port.close() })
  return port
}
