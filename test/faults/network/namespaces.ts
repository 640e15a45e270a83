/**
 * One network namespace for each member, with a single interface on a common bridge in the test's namespace.
 * - The test runs itself again inside network, mount and process namespaces of its own. The machine does not see them.
 * - When its first process ends, its other processes, namespaces, interfaces and names disappear too.
 * - A direction is cut with a false link-layer address. No interface accepts its frames, and no error comes back.
 */
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { promisify } from 'node:util'
import type { Direction, Network } from '../harness/network.ts'

const PORT = 2888
const UNUSED_MAC = '02:00:00:00:ff:ff'
const INSIDE = 'VIVARIUM_TEST_NAMESPACES'

const own = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
/** The arguments of `unshare`, before those of the program. */
export const unshare = process.getuid?.() === 0 ? own : ['--user', '--map-root-user', ...own]

export function insideNamespaces(): boolean {
  return process.env[INSIDE] !== undefined
}

/** The reason why namespaces cannot be used here; undefined if they can. */
export function namespacesMissing(): string | undefined {
  const probe =
    'mount -t tmpfs tmpfs /run && mkdir /run/netns && ip netns add m1 && ip link add hub type bridge && ip link add v1 type veth peer name eth0 netns m1'
  const { error, status, stderr } = spawnSync('unshare', [...unshare, 'sh', '-c', probe], { encoding: 'utf8' })
  if (error !== undefined) return 'unshare is not installed'
  return status === 0 ? undefined : `network namespaces are not permitted here: ${stderr.trim()}`
}

/** Runs this command again inside the namespaces. Resolves with its exit code. A signal to this process kills it. */
export function runInside(): Promise<number> {
  const [script, ...args] = process.argv.slice(1)
  const child = spawn('unshare', [...unshare, process.execPath, ...process.execArgv, script!, ...args], {
    stdio: ['pipe', 'inherit', 'inherit'],
    env: { ...process.env, [INSIDE]: '1' },
  })
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill('SIGKILL'))
  return new Promise(resolve => child.once('exit', code => resolve(code ?? 1)))
}

/** Must run first inside the namespaces, where not even the loopback interface is up. */
export function prepareInside(): void {
  // The outer process has exited.
  process.stdin.on('close', () => process.exit(1)).resume()
  // `ip netns` keeps its names in /run. This file system disappears with the namespace.
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', '/run'])
  mkdirSync('/run/netns')
  // Without an address of its own, a bridge changes it when interfaces come and go.
  ipSync(['link set lo up', 'link add hub address 02:00:00:00:00:00 type bridge', 'link set hub up'])
}

let latestSubnet = -1

/** Works only inside the namespaces. Each network has its own addresses, so several can exist side by side. */
export async function namespaces(members: number): Promise<Network> {
  latestSubnet = (latestSubnet + 1) % 256
  const subnet = latestSubnet
  const nameOf = (member: number) => `net${subnet}m${member}`
  const hostOf = (member: number) => `10.77.${subnet}.${member}`
  const macOf = (member: number) => `02:00:00:00:${hexadecimal(subnet)}:${hexadecimal(member)}`
  const all = Array.from({ length: members }, (_, index) => index + 1)
  const names = all.map(nameOf)
  await ip(
    names.flatMap(name => [
      `netns add ${name}`,
      `link add ${name} type veth peer name eth0 netns ${name}`,
      `link set ${name} master hub up`,
    ]),
  )
  for (const member of all)
    await ip(
      ['link set lo up', `link set eth0 address ${macOf(member)} up`, `addr add ${hostOf(member)}/24 dev eth0`],
      nameOf(member),
    )
  const cut = async (directions: readonly Direction[]): Promise<void> => {
    const entry = (from: number, to: number) => {
      const isCut = directions.some(each => each[0] === from && each[1] === to)
      return `neigh replace ${hostOf(to)} lladdr ${isCut ? UNUSED_MAC : macOf(to)} dev eth0 nud permanent`
    }
    const tableOf = (from: number) => all.filter(to => to !== from).map(to => entry(from, to))
    await Promise.all(all.map(from => ip(tableOf(from), nameOf(from))))
  }
  await cut([])
  return {
    addresses: all.map(member => `tcp://${hostOf(member)}:${PORT}`),
    listen: member => ({ port: PORT, host: hostOf(member), insecure: true }),
    prefix: member => ['ip', 'netns', 'exec', nameOf(member)],
    cut,
    // The kernel removes a namespace with a delay, but an interface at once.
    close: () => ip(names.flatMap(name => [`link del ${name}`, `netns del ${name}`])),
  }
}

/** Lets this process connect to the members of the latest network. */
export function joinMembersNetwork(): void {
  ipSync([`addr replace 10.77.${latestSubnet}.254/24 dev hub`])
}

/**
 * Silently drops all that a member of the latest network sends and receives, both from the same instant.
 * Returns the way to undo that.
 */
export function isolate(member: number): () => void {
  const name = `net${latestSubnet}m${member}`
  ipSync([`link set ${name} nomaster`])
  return () => ipSync([`link set ${name} master hub`])
}

function ipSync(commands: readonly string[]): void {
  execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` })
}

function hexadecimal(byte: number): string {
  return byte.toString(16).padStart(2, '0')
}

async function ip(commands: readonly string[], namespace?: string): Promise<void> {
  const running = promisify(execFile)('ip', [...(namespace === undefined ? [] : ['-n', namespace]), '-batch', '-'])
  running.child.stdin!.end(`${commands.join('\n')}\n`)
  await running
}
