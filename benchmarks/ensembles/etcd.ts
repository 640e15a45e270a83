/** Members of etcd with their defaults: Debian's package, or the program in a folder. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { type Ensemble, eventually, type Network, Servers, type Shape, serversOf } from './ensemble.ts'

/** The default of 2 GiB is reached within minutes of such a load. */
const QUOTA_BYTES = 8 * 1024 ** 3
const { XDG_CACHE_HOME } = process.env
/** Where `.ci/install` unpacks Debian's package. */
const UNPACKED = join(XDG_CACHE_HOME || join(homedir(), '.cache'), 'vivarium/etcd/usr/bin')

/** Resolves with the reason if it cannot run here. */
export async function startEtcd(
  directory: string,
  shape: Shape,
  network: Network,
  folder = existsSync(UNPACKED) ? UNPACKED : undefined,
): Promise<Ensemble | string> {
  if (shape.observers > 0) return 'without observers'
  const command = folder === undefined ? 'etcd' : join(folder, 'etcd')
  const version = versionOf(command)
  if (version === undefined) return 'absent: .ci/install bench-servers'
  const all = serversOf(shape)
  const ports = await freePorts(2 * all.length)
  const hosts = all.map(server => `${network.address(server)}:${ports[server]}`)
  const peerUrl = (server: number) => `http://${network.address(server)}:${ports[all.length + server]}`
  const servers = new Servers(directory, network)
  const start = (server: number) =>
    servers.start(server, command, [
      `--name=e${server}`,
      `--data-dir=${join(directory, String(server))}`,
      `--listen-client-urls=http://${hosts[server]}`,
      `--advertise-client-urls=http://${hosts[server]}`,
      `--listen-peer-urls=${peerUrl(server)}`,
      `--initial-advertise-peer-urls=${peerUrl(server)}`,
      `--initial-cluster=${all.map(each => `e${each}=${peerUrl(each)}`).join(',')}`,
      `--quota-backend-bytes=${QUOTA_BYTES}`,
      '--log-level=warn',
      '--enable-pprof',
    ])
  for (const server of all) start(server)
  const leadership = () =>
    eventually(async () => {
      const running = servers.running()
      const statuses = await Promise.all(running.map(server => status(hosts[server]!)))
      const leads = statuses.findIndex(each => each.header.member_id === each.leader)
      if (leads < 0 || new Set(statuses.map(each => each.leader)).size > 1) return undefined
      return { server: running[leads]!, epoch: Number(statuses[leads]!.raftTerm) }
    })
  const leader = async () => (await leadership()).server
  await leader()
  return {
    program: `etcd ${version}`,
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
    liveBytes: server => liveBytes(hosts[server]!),
    stop: () => servers.endAll(),
  }
}

function versionOf(command: string): string | undefined {
  try {
    return /etcd Version: ([\d.]+)/.exec(execFileSync(command, ['--version'], { encoding: 'utf8' }))?.[1]
  } catch {
    return undefined
  }
}

/**
 * The heap after a full garbage collection, and the stacks, of which each connection has some. The profile ends with
 * lines such as `# HeapAlloc = 1234` and `# Stack = 1234 / 5678`.
 */
async function liveBytes(host: string): Promise<number> {
  const profile = await (await fetch(`http://${host}/debug/pprof/heap?gc=1&debug=1`)).text()
  const [heap, stacks] = [/^# HeapAlloc = (\d+)/m, /^# Stack = (\d+)/m].map(line => Number(line.exec(profile)![1]))
  return heap! + stacks!
}

interface Status {
  readonly header: { readonly member_id: string }
  readonly leader?: string
  readonly raftTerm: string
}

/** Through the JSON gateway, as all calls that are not measured. */
async function status(host: string): Promise<Status> {
  return ask(host, 'maintenance/status', {}) as Promise<Status>
}

/** One call of etcd's JSON gateway. Keys and values are in base64. */
export async function ask(host: string, call: string, body: object, timeoutMs = 5000): Promise<unknown> {
  const answer = await fetch(`http://${host}/v3/${call}`, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  })
  if (!answer.ok) throw new Error(await answer.text())
  return answer.json()
}
