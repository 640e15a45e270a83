/**
 * Machines that come and go, and their name server.
 * - Inside the namespaces of ../network/namespaces.ts, each machine is a network namespace on the test's bridge.
 * - Elsewhere each is a loopback address, and own-name-server.cjs sends its queries to the test.
 * - No address is given twice.
 */
import { execFile } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { root } from '../../support/built.ts'
import { NameServer } from '../../support/name-server.ts'
import { insideNamespaces } from '../network/namespaces.ts'

export interface Machine {
  readonly address: string
  /** The prefix of a command that runs on it. */
  readonly prefix: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Takes it off the network. Its connections fall silent. */
  unplug(): Promise<void>
}

/** An interface that no machine has. Frames for it are dropped, and no error comes back. */
const NOWHERE = '02:00:00:00:ff:ff'

/** The addresses of a name within one domain, such as `shop-1`. */
export type Zone = (name: string) => readonly string[]

export const run = promisify(execFile)
const ip = (args: string) => run('ip', args.split(' '))
const isolated = insideNamespaces()
const SUBNET = isolated ? '10.78' : `127.${randomInt(64, 250)}`
let machines = 0

/** The checkout and Node.js, at paths that every user can reach. */
export const checkout = isolated ? '/run/checkout' : root
export const node = isolated ? '/run/node' : process.execPath
/** A user namespace that maps only root has no other users. */
export const hasUsers = isolated && Number(readFileSync('/proc/self/uid_map', 'utf8').trim().split(/\s+/)[2]) > 65_000

/** Works only inside the namespaces, after prepareInside. */
export async function shareCheckout(): Promise<void> {
  mkdirSync(checkout)
  writeFileSync(node, '')
  await run('mount', ['--rbind', root, checkout])
  await run('mount', ['--bind', process.execPath, node])
}

function nextAddress(): string {
  const number = machines++
  return `${SUBNET}.${Math.floor(number / 250)}.${(number % 250) + 1}`
}

export class Site {
  zone: Zone = () => []
  readonly #resolvConf: string
  #names: NameServer | undefined

  constructor(directory: string) {
    this.#resolvConf = join(directory, 'resolv.conf')
  }

  /** In namespaces, a short name resolves only by way of the search domains, as in a pod. */
  async open(): Promise<void> {
    const address = nextAddress()
    const domain = isolated ? '.default.svc.cluster.test' : ''
    if (isolated) await ip(`addr add ${address}/16 dev hub`)
    const search = 'default.svc.cluster.test svc.cluster.test cluster.test'
    writeFileSync(this.#resolvConf, `nameserver ${address}\nsearch ${search}\noptions ndots:5\n`)
    const find = (name: string) => (name.endsWith(domain) ? this.zone(name.slice(0, name.length - domain.length)) : [])
    this.#names = await NameServer.start(find, isolated ? 53 : 0, address)
  }

  async machine(): Promise<Machine> {
    const address = nextAddress()
    if (!isolated) return this.#loopback(address)
    const name = `m${machines}`
    await ip(`netns add ${name}`)
    await ip(`link add ${name} master hub up type veth peer name eth0 netns ${name}`)
    for (const args of [
      'link set lo up',
      'link set eth0 up',
      `addr add ${address}/16 dev eth0`,
      'route add default dev eth0',
    ])
      await ip(`-n ${name} ${args}`)
    // `ip netns exec` gives the command a mount namespace of its own.
    const withNames = ['sh', '-c', 'mount --bind "$0" /etc/resolv.conf && exec "$@"', this.#resolvConf]
    const unplug = async () => void (await ip(`link set ${name} nomaster`))
    return { address, prefix: ['ip', 'netns', 'exec', name, ...withNames], env: {}, unplug }
  }

  /** The machine of the test itself, for programs that listen at loopback only. */
  ownMachine(): Machine {
    return this.#loopback(isolated ? '127.0.0.1' : nextAddress())
  }

  close(): void {
    this.#names?.close()
  }

  #loopback(address: string): Machine {
    const hook = JSON.stringify(join(checkout, 'test/faults/fleet/own-name-server.cjs'))
    const env = { NODE_OPTIONS: `--require ${hook}`, NAME_SERVER: this.#names!.address }
    return { address, prefix: [], env, unplug: async () => {} }
  }
}

/** Silently drops all between two machines, which still reach the test. Resolves with the way to undo that. */
export async function cutBetween(one: Machine, other: Machine): Promise<() => Promise<unknown>> {
  const atBoth = (change: (address: string) => string) => {
    const at = ({ prefix: [program, ...args] }: Machine, { address }: Machine) =>
      run(program!, [...args, 'ip', 'neigh', ...change(address).split(' ')])
    return Promise.all([at(one, other), at(other, one)])
  }
  await atBoth(address => `replace ${address} lladdr ${NOWHERE} dev eth0 nud permanent`)
  return () => atBoth(address => `del ${address} dev eth0`)
}

/** A machine without a namespace has one address, which stands for its loopback and wildcard addresses. */
export function localized(text: string, machine: Machine): string {
  return machine.prefix.length > 0 ? text : text.replaceAll(/\b(127\.0\.0\.1|0\.0\.0\.0)\b/g, machine.address)
}
