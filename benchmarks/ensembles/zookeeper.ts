/**
 * Servers of Apache ZooKeeper: Debian's package, or a release in a folder.
 * They sync to disk before they acknowledge. Other settings are those of its sample configuration.
 */
import { existsSync, readdirSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { type Ensemble, eventually, type Network, Servers, type Shape, serversOf } from './ensemble.ts'

const PACKAGED = '/usr/share/java'
const MAIN = 'org.apache.zookeeper.server.quorum.QuorumPeerMain'
/** With SIGQUIT, the JVM collects all garbage and prints what is left, class by class. */
const JVM = ['-Xms1g', '-Xmx1g', '-XX:+UseG1GC', '-XX:+PrintClassHistogram']

/** The class path of a release, whose jars are in `lib`, or of the package. Undefined if there is none. */
function classPath(folder: string | undefined): string | undefined {
  if (folder !== undefined) return join(folder, 'lib', '*')
  if (!existsSync(join(PACKAGED, 'zookeeper.jar'))) return undefined
  const needed =
    /^(zookeeper|zookeeper-jute|slf4j-api|slf4j-simple|netty-.*|metrics-core|snappy-java|audience-annotations)\.jar$/
  return readdirSync(PACKAGED)
    .filter(name => needed.test(name))
    .map(name => join(PACKAGED, name))
    .join(':')
}

/** Resolves with the reason if it cannot run here. */
export async function startZooKeeper(
  directory: string,
  shape: Shape,
  network: Network,
  folder?: string,
): Promise<Ensemble | string> {
  const jars = classPath(folder)
  if (jars === undefined) return 'absent: apt-get install zookeeper'
  const all = serversOf(shape)
  const ports = await freePorts(3 * all.length)
  const hosts = all.map(server => `${network.address(server)}:${ports[server]}`)
  const servers = new Servers(directory, network)
  const start = (server: number) =>
    servers.start(server, 'java', [...JVM, '-cp', jars, MAIN, config(directory, server)])
  for (const server of all) {
    await mkdir(join(directory, String(server)), { recursive: true })
    await writeFile(join(directory, String(server), 'myid'), String(server + 1))
    await writeFile(config(directory, server), settings(directory, server, ports, shape, network))
    start(server)
  }
  const leadership = () =>
    eventually(async () => {
      const running = servers.running()
      const reports = await Promise.all(running.map(server => srvr(hosts[server]!)))
      const leads = reports.findIndex(report => /Mode: (leader|standalone)/.test(report))
      if (leads < 0 || !reports.every(report => report.includes('Mode: '))) return undefined
      return { server: running[leads]!, epoch: Number(BigInt(/Zxid: (\w+)/.exec(reports[leads]!)![1]!) >> 32n) }
    })
  const leader = async () => (await leadership()).server
  await leader()
  return {
    program: `Apache ZooKeeper ${/version: ([\d.]+)/.exec(await srvr(hosts[0]!))?.[1]}`,
    hosts,
    pids: () => servers.pids(),
    pid: server => servers.pid(server),
    leader,
    epoch: async () => (await leadership()).epoch,
    kill: server => servers.kill(server),
    start,
    async restart(server) {
      start(server)
      await leader()
    },
    async liveBytes(server) {
      const totals = async () => [...(await readFile(servers.log(server), 'utf8')).matchAll(/^Total +\d+ +(\d+)/gm)]
      const before = (await totals()).length
      process.kill(servers.pid(server), 'SIGQUIT')
      return eventually(async () => {
        const printed = await totals()
        return printed.length > before ? Number(printed.at(-1)![1]) : undefined
      })
    },
    stop: () => servers.endAll(),
  }
}

const config = (directory: string, server: number) => join(directory, String(server), 'zoo.cfg')

function settings(directory: string, server: number, ports: readonly number[], shape: Shape, network: Network): string {
  const all = serversOf(shape)
  const peer = (each: number) => `${network.address(each)}:${ports[all.length + each]}:${ports[2 * all.length + each]}`
  return [
    'tickTime=2000',
    'initLimit=10',
    'syncLimit=5',
    `dataDir=${join(directory, String(server))}`,
    `clientPort=${ports[server]}`,
    `clientPortAddress=${network.address(server)}`,
    'maxClientCnxns=0',
    'admin.enableServer=false',
    '4lw.commands.whitelist=srvr',
    ...all.map(each => `server.${each + 1}=${peer(each)}${each < shape.voters ? '' : ':observer'}`),
    '',
  ].join('\n')
}

/** The server's own description; empty as long as it does not serve. */
function srvr(host: string): Promise<string> {
  const [address, port] = host.split(':')
  const socket = connect(Number(port), address)
  let text = ''
  socket.setEncoding('utf8').setTimeout(2000, () => socket.destroy())
  socket.on('data', part => {
    text += part
  })
  socket.on('error', () => {})
  socket.write('srvr')
  return new Promise(resolve => socket.once('close', () => resolve(text)))
}
