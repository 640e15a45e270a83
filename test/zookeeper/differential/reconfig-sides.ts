/**
 * Three servers of Apache ZooKeeper and three peers, from the same lines of zoo.cfg, with reconfiguration enabled.
 * Texts name ports by role and id: `<p1>` for peers, `<e1>` for elections, `<c1>` for clients. Server 4 never runs. The
 * test holds its ports, and closes every connection.
 */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { readZooCfg } from '../../../lib/cli/zoo-cfg/zoo-cfg.ts'
import { digestOf, Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { ApacheServer } from '../../support/zookeeper/apache-server.ts'
import { SUPER } from './sequence.ts'

const NAMES = [1, 2, 3, 4].flatMap(id => ['p', 'e', 'c'].map(role => `<${role}${id}>`))
const SETTINGS = ['tickTime=500', 'initLimit=60', 'syncLimit=40', 'maxSessionTimeout=60000', 'reconfigEnabled=true']

export const line = (id: number, role = 'participant') =>
  `server.${id}=127.0.0.1:<p${id}>:<e${id}>:${role};127.0.0.1:<c${id}>`

export class ReconfigSide {
  readonly #stops: (() => unknown)[] = []
  #ports: number[] = []

  /** Servers 1 and 2 vote, so 2 leads. Server 3 observes. */
  async start(product: 'apache' | 'vivarium'): Promise<void> {
    this.#ports = await freePorts(NAMES.length)
    for (const port of this.#ports.slice(-3)) {
      const held = createServer(socket => socket.destroy()).listen(port, '127.0.0.1')
      this.#stops.push(() => held.close())
      await once(held, 'listening')
    }
    const members = [line(1), line(2), line(3, 'observer')].map(each => this.withPorts(each))
    const lines = [...SETTINGS, ...members, `DigestAuthenticationProvider.superDigest=${digestOf(SUPER)}`]
    await Promise.all([1, 2, 3].map(id => (product === 'apache' ? this.#server(id, lines) : this.#peer(id, lines))))
  }

  port(name: string): number {
    return this.#ports[NAMES.indexOf(name)]!
  }

  withPorts(text: string): string {
    return text.replace(/<\w\d>/g, name => String(this.port(name)))
  }

  withNames(text: string): string {
    return text.replace(/\b\d{5}\b/g, port => NAMES[this.#ports.indexOf(Number(port))] ?? port)
  }

  async stop(): Promise<void> {
    await Promise.all(this.#stops.map(stop => stop()))
  }

  async #server(id: number, lines: readonly string[]): Promise<void> {
    const server = await ApacheServer.prepare({ id, port: this.port(`<c${id}>`), lines })
    this.#stops.push(() => server.stop())
    server.start()
    await server.serving()
  }

  async #peer(id: number, lines: readonly string[]): Promise<void> {
    const { options, quorum, dataDir } = readZooCfg(
      [...lines, 'dataDir=:memory:', `vivarium.myid=${id}`].join('\n'),
      String,
      String,
    )
    const peer = await Peer.open({ ...options, id, dataDir, transport: tcp(quorum!) })
    this.#stops.push(() => peer.close())
    await peer.serving({ timeout: 60_000 })
  }
}
