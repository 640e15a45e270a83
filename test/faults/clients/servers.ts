/** Three servers of vivarium or Apache ZooKeeper, with their links and client ports behind ../network/proxy.ts. */
import { freePorts } from '../../support/free-ports.ts'
import { ApacheServer } from '../../support/zookeeper/apache-server.ts'
import { word } from '../../support/zookeeper/wire-client.ts'
import type { FaultRandom } from '../fault-random.ts'
import { ProcessEnsemble } from '../harness/process-ensemble.ts'
import { type ProxyNetwork, proxied } from '../network/proxy.ts'

export type Product = 'vivarium' | 'apache'
type Server = Pick<ApacheServer, 'port' | 'start' | 'kill' | 'stop'>

export interface Servers {
  readonly network: ProxyNetwork
  /** The connect string that leads through the proxy. */
  readonly proxied: string
  /** The connect string without the proxy. Only here does a killed server refuse connections. */
  readonly direct: string
  kill(ids: readonly number[]): Promise<unknown>
  /** Ends the partition, and starts the servers that are down. */
  heal(): Promise<void>
  /** Undefined unless all servers serve. */
  leader(): Promise<number | undefined>
  stop(): Promise<void>
}

export const IDS = [1, 2, 3]
/** Stands for all clients in a direction of the network. */
export const CLIENTS = 0
const TICK_MS = 250

/** `heal` starts them. */
export async function prepareServers(product: Product, random: FaultRandom): Promise<Servers> {
  const network = await proxied(IDS.length, random)
  const taken = IDS.map(id => network.listen(id).port)
  const free = (await freePorts(30)).filter(port => !taken.includes(port))
  const nextPort = (): number => free.pop()!
  const servers = await { apache: apacheServers, vivarium: vivariumServers }[product](network, nextPort)
  const shown = IDS.map(nextPort)
  for (const id of IDS) await network.relay(shown[id - 1]!, servers[id - 1]!.port, [CLIENTS, id])
  return {
    network,
    proxied: shown.map(port => `127.0.0.1:${port}`).join(),
    direct: servers.map(({ port }) => `127.0.0.1:${port}`).join(),
    kill: ids => Promise.all(ids.map(id => servers[id - 1]!.kill())),
    async heal() {
      await network.cut([])
      for (const server of servers) server.start()
    },
    async leader() {
      const answers = await Promise.all(servers.map(({ port }) => word(port, 'srvr', 1000)))
      const withMode = (mode: string) => IDS.filter(id => answers[id - 1]!.includes(`Mode: ${mode}`))
      return withMode('follower').length === IDS.length - 1 ? withMode('leader')[0] : undefined
    },
    async stop() {
      await Promise.all(servers.map(server => server.stop()))
      await network.close()
    },
  }
}

function vivariumServers(network: ProxyNetwork, nextPort: () => number): Server[] {
  const ensemble = new ProcessEnsemble(new URL('./server.ts', import.meta.url), network)
  const options = { tickMs: TICK_MS, sessionTimeoutMinMs: 1000, sessionTimeoutMaxMs: 60_000 }
  return IDS.map(id => {
    const [port, kill] = [nextPort(), () => ensemble.kill(id)]
    const start = () =>
      void (ensemble.running.includes(id) || ensemble.launch(id, { ...options, clientPort: { port } }))
    return { port, start, kill, stop: kill }
  })
}

/** Each server dials the others at relays of its own, so that the proxy knows the direction. */
async function apacheServers(network: ProxyNetwork, nextPort: () => number): Promise<Server[]> {
  const real = IDS.map(() => [nextPort(), nextPort()])
  const servers: Server[] = []
  for (const id of IDS) {
    const lines = [`tickTime=${TICK_MS}`, 'initLimit=20', 'syncLimit=5']
    for (const to of IDS) {
      const ports = real[to - 1]!
      const shown = to === id ? ports : ports.map(nextPort)
      if (to !== id) await Promise.all(ports.map((port, index) => network.relay(shown[index]!, port, [id, to])))
      lines.push(`server.${to}=127.0.0.1:${shown.join(':')}`)
    }
    servers.push(await ApacheServer.prepare({ id, port: nextPort(), lines }))
  }
  return servers
}
