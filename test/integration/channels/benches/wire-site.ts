/**
 * Three servers that clients reach by `connect`: peers of this process, or Apache ZooKeeper.
 * A private route is a relay, which takes each new connection to another server.
 */
import { connect, Peer } from '../../../../lib/index.ts'
import { tcp } from '../../../../transports/tcp/index.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { ApacheEnsemble } from '../../../support/zookeeper/apache-ensemble.ts'
import { Relay } from './relay.ts'
import { PEER_OPTIONS, type PrivateRoute, type Route, type Site } from './site.ts'

export async function vivariumSite(): Promise<Site> {
  const ports = await freePorts(3)
  const members = Object.fromEntries(ports.map((port, index) => [index + 1, `tcp://127.0.0.1:${port}`]))
  const clientPort = { port: 0, connectionsPerAddressMax: 0 }
  const peers = await Promise.all(
    ports.map((port, index) =>
      Peer.open({ ...PEER_OPTIONS, id: index + 1, members, transport: tcp({ port }), clientPort }),
    ),
  )
  await Promise.all(peers.map(peer => peer.serving({ timeout: 60_000 })))
  return {
    channel: 'wire',
    ...routesTo(peers.map(peer => peer.clientPort!.port)),
    close: async () => void (await Promise.all(peers.map(peer => peer.close()))),
  }
}

export async function apacheSite(): Promise<Site> {
  const jvmFlags = [`-Dznode.container.checkIntervalMs=${PEER_OPTIONS.containerCheckIntervalMs}`]
  const ensemble = await ApacheEnsemble.start({ jvmFlags })
  return { channel: 'Apache', ...routesTo(ensemble.ports), close: () => ensemble.stop() }
}

function routesTo(ports: readonly number[]): Omit<Site, 'channel' | 'close'> {
  const routeTo = (port: number): Route => ({ client: options => connect(`127.0.0.1:${port}`, options) })
  const privateRoute = async (id: number): Promise<PrivateRoute> => {
    const relay = await Relay.to([...ports.slice(id - 1), ...ports.slice(0, id - 1)])
    return { ...routeTo(relay.port), cut: () => relay.cut(), heal: () => relay.heal(), release: () => relay.close() }
  }
  return {
    shortSessionMs: 8000,
    route: id => routeTo(ports[id - 1]!),
    privateRoutes: ids => Promise.all(ids.map(privateRoute)),
  }
}
