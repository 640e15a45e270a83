/**
 * The servers of one client: the order in which they are tried, and their last errors.
 *
 * - The order is random, so that clients spread over the servers. The address that was used last comes last.
 * - Host names are resolved again in each round. If that fails, the previous addresses are tried.
 * - The servers of the connect string always stay. Discovered servers follow the member list.
 * ZooKeeper: StaticHostProvider.
 */

import { CONFIG_PATH, textIn } from '../../client/calls/member-reads.ts'
import type { Channel } from '../../client/channel/channel.ts'
import type { ClientRandom } from '../../client/channel/retry.ts'
import type { Client } from '../../client/client.ts'
import { raw } from '../../client/values/codec.ts'
import { MAX_PEER_ID } from '../../model/ids.ts'
import { type EnsembleConfig, isHostAndPort, type Member } from '../../model/members/ensemble-config.ts'
import { clientAddressOf, hostAndPortOf, readConfigText } from '../../model/members/server-lines.ts'
import type { WireOptions } from './connect-options.ts'
import { formatServer, type Server } from './connect-string.ts'
import type { Endpoint, WireDependencies } from './wire-dependencies.ts'

interface Listed {
  readonly server: Server
  readonly isDiscovered?: true
  endpoints: readonly Endpoint[]
}

/** What a search needs of its servers. fleet/fleet-servers.ts has those of a store. */
export type Servers = Pick<ServerList, 'slowestStepMs' | 'size' | 'failures' | 'round' | 'failed' | 'used'> &
  Pick<Channel, 'onReplaced' | 'onEnsembleStopped'> & {
    /** Called at short intervals during a search, because a round of silent addresses takes seconds. */
    checkForStop?(): void
  }

export class ServerList {
  /** How long the slowest step of the last successful handshake took. */
  slowestStepMs = 0
  readonly #deps: WireDependencies
  #listed: Listed[]
  /** The last error of each address. */
  readonly #failures = new Map<string, string>()
  #used: Endpoint | undefined

  constructor(servers: readonly Server[], deps: WireDependencies) {
    this.#deps = deps
    this.#listed = shuffled(servers, deps.random).map(server => ({ server, endpoints: [] }))
  }

  /** The number of addresses, as far as it is known. */
  get size(): number {
    return this.#listed.reduce((sum, { endpoints }) => sum + Math.max(1, endpoints.length), 0)
  }

  /** @example 'zk1:2181 (10.0.0.1): connect ECONNREFUSED; zk2:2181: getaddrinfo ENOTFOUND zk2' */
  get failures(): string {
    return [...this.#failures].map(([server, why]) => `${server}: ${why}`).join('; ')
  }

  get lastUsed(): Endpoint | undefined {
    return this.#used
  }

  /** Replaces the discovered servers. New ones are tried first, since they are the most likely to be up. */
  learn(servers: readonly Server[]): void {
    const named = new Map(servers.map(server => [formatServer(server), server]))
    const staying = this.#listed.filter(({ server, isDiscovered }) => !isDiscovered || named.has(formatServer(server)))
    for (const { server } of staying) named.delete(formatServer(server))
    const added = shuffled([...named.values()], this.#deps.random)
    this.#listed = [...added.map((server): Listed => ({ server, isDiscovered: true, endpoints: [] })), ...staying]
  }

  /** Yields each address once. @param withTimeout rejects if a DNS lookup takes too long */
  async *round(withTimeout: <R>(lookUp: () => Promise<R>) => Promise<R>): AsyncGenerator<Endpoint> {
    for (const listed of [...this.#listed]) {
      const { server } = listed
      if ('path' in server) listed.endpoints = [server]
      else {
        this.#trying(server, 'the name is not resolved yet')
        await withTimeout(() => this.#deps.resolve(server.host)).then(
          addresses =>
            this.#resolved(
              listed,
              [...new Set(addresses)].map(address => ({ ...server, address })),
            ),
          (error: Error) => this.failed(server, error.message),
        )
      }
      const used = this.#used && formatServer(this.#used)
      const rank = (endpoint: Endpoint): number => Number(formatServer(endpoint) === used)
      for (const endpoint of shuffled(listed.endpoints, this.#deps.random).sort((a, b) => rank(a) - rank(b))) {
        this.#trying(endpoint, 'no answer yet')
        yield endpoint
      }
    }
  }

  failed(server: Server, why: string): void {
    this.#failures.set(formatServer(server), why)
  }

  used(endpoint: Endpoint): void {
    this.#used = endpoint
    this.#failures.clear()
    const at = this.#listed.findIndex(({ endpoints }) => endpoints.includes(endpoint))
    this.#listed.push(...this.#listed.splice(0, at + 1))
  }

  #trying(server: Server, what: string): void {
    if (!this.#failures.has(formatServer(server))) this.failed(server, what)
  }

  /** Forgets the errors of addresses that the name no longer resolves to. */
  #resolved(listed: Listed, endpoints: readonly Endpoint[]): void {
    const former = listed.endpoints.map(formatServer)
    const staying = endpoints.map(formatServer).filter(name => former.includes(name))
    for (const name of [formatServer(listed.server), ...former])
      if (!staying.includes(name)) this.#failures.delete(name)
    listed.endpoints = endpoints
  }
}

function shuffled<T>(items: readonly T[], random: ClientRandom): T[] {
  const order: T[] = []
  for (const item of items) order.splice(random.uint32() % (order.length + 1), 0, item)
  return order
}

/**
 * Discovers the servers of an ensemble by watching `/zookeeper/config`.
 *
 * - Behind a tunnel or NAT, a listed address may lead to another ensemble, which would get the client's credentials.
 *   So by default the list is trusted only once it has named the server that the client is connected to.
 * - A TLS client discovers only TLS ports.
 * - It runs until the client closes.
 * @param client without a chroot
 */
export function learnServers<T>(client: Client<T>, servers: ServerList, options: WireOptions): void {
  const isSecure = options.tls !== undefined
  let isTrusted = options.learnServers === true
  followMemberList(client, options, list => {
    const members = list.members.slice(0, MAX_PEER_ID)
    isTrusted ||= members.some(member => isAt(member, servers.lastUsed!, isSecure))
    const addresses = members.map(member => clientAddressOf(member, isSecure)).filter(isHostAndPort)
    if (isTrusted) servers.learn(addresses.map(address => serverOf(address)!))
  })
}

export function followMemberList<T>(
  client: Client<T>,
  options: WireOptions,
  next: (list: EnsembleConfig) => void,
): void {
  if (options.learnServers === false) return
  const texts = client.withCodec(raw).data$(CONFIG_PATH)
  texts.subscribe({
    next: ({ value }) => next(readConfigText(textIn(value))),
    error: ({ message }: Error) => options.logger.debug('the client has stopped discovering servers', { why: message }),
  })
}

/** A member without a client address is matched by its host. */
function isAt(member: Member, endpoint: Endpoint, isSecure: boolean): boolean {
  const stated = serverOf(clientAddressOf(member, isSecure))
  const host = (stated ?? serverOf(member.address))?.host.toLowerCase()
  if ('path' in endpoint || (stated !== undefined && stated.port !== endpoint.port)) return false
  return host === endpoint.host.toLowerCase() || endpoint.address === (host === 'localhost' ? '127.0.0.1' : host)
}

function serverOf(address: string | undefined) {
  const at = hostAndPortOf(address)
  return at && { host: at.host.replace(/^\[|\]$/g, ''), port: at.port }
}
