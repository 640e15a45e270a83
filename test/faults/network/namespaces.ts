/**
 * One network namespace for each member, with a single interface on a common bridge in the test's namespace.
 * - The test runs itself again inside network, mount and process namespaces of its own. The machine does not see them.
 * - When its first process ends, its other processes, namespaces, interfaces and names disappear too.
 * - A direction is cut with a false link-layer address. No interface accepts its frames, and no error comes back.
 */
import { spawn, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import type { Direction, Network } from '../crash/network.js'

const SUBNET = '10.77.0'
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
  run('mount', ['-t', 'tmpfs', 'tmpfs', '/run'])
  mkdirSync('/run/netns')
  ip('link set lo up')
  // Without an address of its own, a bridge changes it when interfaces come and go.
  ip(`link add hub address ${macOf(0)} type bridge`)
  ip('link set hub up')
}

/** Works only inside the namespaces. */
export async function namespaces(members: number): Promise<Network> {
  const all = Array.from({ length: members }, (_, index) => index + 1)
  for (const member of all) {
    const name = nameOf(member)
    ip(`netns add ${name}`)
    ip(`link add v${member} type veth peer name eth0 netns ${name}`)
    ip(`link set v${member} master hub up`)
    ip(`-n ${name} link set lo up`)
    ip(`-n ${name} link set eth0 address ${macOf(member)} up`)
    ip(`-n ${name} addr add ${SUBNET}.${member}/24 dev eth0`)
  }
  const wholeTable = (isCut: (from: number, to: number) => boolean): void => {
    for (const from of all) {
      const lines = all
        .filter(to => to !== from)
        .map(
          to =>
            `neigh replace ${SUBNET}.${to} lladdr ${isCut(from, to) ? UNUSED_MAC : macOf(to)} dev eth0 nud permanent`,
        )
      ip(`-n ${nameOf(from)} -batch -`, lines.join('\n'))
    }
  }
  wholeTable(() => false)
  return {
    addresses: all.map(member => `tcp://${SUBNET}.${member}:${PORT}`),
    listen: member => ({ port: PORT, host: `${SUBNET}.${member}`, insecure: true }),
    prefix: member => ['ip', 'netns', 'exec', nameOf(member)],
    cut: async (directions: readonly Direction[]) =>
      wholeTable((from, to) => directions.some(each => each[0] === from && each[1] === to)),
    close: async () => {
      for (const member of all) {
        // The kernel removes a namespace with a delay, but an interface at once.
        ip(`link del v${member}`)
        ip(`netns del ${nameOf(member)}`)
      }
    },
  }
}

/** Lets this process connect to the members. */
export function joinMembersNetwork(): void {
  ip(`addr replace ${SUBNET}.254/24 dev hub`)
}

/** Silently drops all that the member sends and receives, both from the same instant. Returns the way to undo that. */
export function isolate(member: number): () => void {
  ip(`link set v${member} nomaster`)
  return () => ip(`link set v${member} master hub`)
}

function nameOf(member: number): string {
  return `member${member}`
}

function macOf(member: number): string {
  return `02:00:00:00:00:${member.toString(16).padStart(2, '0')}`
}

function ip(args: string, input?: string): void {
  run('ip', args.split(' '), input)
}

function run(command: string, args: readonly string[], input?: string): void {
  const { status, stderr, error } = spawnSync(command, args, { encoding: 'utf8', input })
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}: ${error?.message ?? stderr}`)
}
