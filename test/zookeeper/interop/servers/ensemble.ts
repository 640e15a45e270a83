/**
 * Three processes of vivarium or of Apache ZooKeeper, from the same settings, on 127.0.0.1.
 * Each has a plain port and one for TLS that requires a certificate, and knows the users of secrets.ts.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { freePorts } from '../../../support/free-ports.ts'
import { ApacheServer } from '../../../support/zookeeper/apache-server.ts'
import { word } from '../../../support/zookeeper/wire-client.ts'
import { ZOOKEEPER_JARS } from '../java.ts'
import { secrets } from './secrets.ts'
import { VivariumServer } from './vivarium-server.ts'

export type Product = 'vivarium' | 'apache'
type Server = VivariumServer | ApacheServer

export interface Settings {
  /** More lines of zoo.cfg. */
  readonly lines?: readonly string[]
  /** `key=value`. ZooKeeper reads these from the flags of its JVM, and vivarium from zoo.cfg. */
  readonly properties?: readonly string[]
}

const IDS = [1, 2, 3]
const ELECTION_TIMEOUT_MS = 120_000

const commonLines = () => [
  'tickTime=2000',
  'initLimit=15',
  'syncLimit=10',
  'maxSessionTimeout=60000',
  'maxClientCnxns=0',
  'extendedTypesEnabled=true',
  'enforceQuota=true',
  '4lw.commands.whitelist=*',
  'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
  'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  'secureClientPortAddress=127.0.0.1',
  `ssl.keyStore.location=${secrets('server.pem')}`,
  `ssl.trustStore.location=${secrets('ca.pem')}`,
]

export class Ensemble {
  readonly servers: readonly Server[]
  /** The connect string for the plain ports. */
  readonly hosts: string
  /** The connect string for TLS. */
  readonly secureHosts: string

  private constructor(servers: readonly Server[], securePorts: readonly number[]) {
    this.servers = servers
    this.hosts = servers.map(({ port }) => `127.0.0.1:${port}`).join()
    this.secureHosts = securePorts.map(port => `127.0.0.1:${port}`).join()
  }

  static async start(product: Product, settings: Settings = {}): Promise<Ensemble> {
    const ports = await freePorts(4 * IDS.length)
    const securePorts = ports.splice(0, IDS.length)
    const members = IDS.map(id => `server.${id}=127.0.0.1:${ports.pop()}:${ports.pop()}`)
    const properties = [`java.security.auth.login.config=${secrets('server.jaas')}`, ...(settings.properties ?? [])]
    const jvmFlags = ['file.encoding=UTF-8', ...properties].map(property => `-D${property}`)
    const servers = IDS.map(id => {
      const port = ports.pop()!
      const lines = [...commonLines(), ...members, `secureClientPort=${securePorts[id - 1]}`, ...(settings.lines ?? [])]
      if (product === 'apache') return ApacheServer.prepare({ id, port, lines, jvmFlags, classPath: ZOOKEEPER_JARS })
      return new VivariumServer({ id, port, lines: [...lines, ...properties] })
    })
    const ensemble = new Ensemble(await Promise.all(servers), securePorts)
    try {
      await ensemble.startAll()
    } catch (error) {
      await ensemble.stop()
      throw error
    }
    return ensemble
  }

  /** Starts the servers that do not run, and waits until all serve. */
  async startAll(): Promise<void> {
    for (const server of this.servers) server.start()
    await this.leader()
  }

  /** Waits until one server leads and all others that run follow. */
  async leader(): Promise<Server> {
    const deadline = Date.now() + ELECTION_TIMEOUT_MS
    for (;;) {
      const running = this.servers.filter(server => server.running)
      const answers = await Promise.all(running.map(({ port }) => word(port, 'srvr', 1000)))
      const leader = running[answers.findIndex(text => text.includes('Mode: leader'))]
      if (leader !== undefined && answers.every(text => /Mode: (leader|follower)/.test(text))) return leader
      if (Date.now() > deadline) throw new Error(`No leader after ${ELECTION_TIMEOUT_MS} ms:\n${answers.join('\n')}`)
      await delay(50)
    }
  }

  /** Kills the leader with SIGKILL, and waits until the other two serve. */
  async killLeader(): Promise<void> {
    await (await this.leader()).kill()
    await this.leader()
  }

  /** The version of ZooKeeper that the servers report, such as 3.8.0. */
  async version(): Promise<string> {
    return /version: (\d+\.\d+\.\d+)/.exec(await word((await this.leader()).port, 'srvr', 30_000))![1]!
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map(server => server.stop()))
  }
}
