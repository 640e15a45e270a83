/** Opens the client port and the AdminServer's port, and formats the addresses of ports and clients. */
import { lookup as systemLookup } from 'node:dns/promises'
import type { ListenOptions, Socket } from 'node:net'
import { ZooKeeperError } from '../../model/errors.ts'
import { formatAddress, parseAddress } from '../../model/tree/ip-address.ts'
import type { Listener } from '../../platform/transport/listener.ts'

export type Warn = (message: string, fields: Readonly<Record<string, unknown>>) => void

/** The pseudo-address of all clients of the Unix socket. */
export const UNIX = 'unix'

export interface ListeningAddress {
  readonly host: string
  readonly port: number
}

export interface ListenSettings {
  /** The port's name in errors: `clientPort`. */
  readonly name: string
  readonly at: ListeningAddress & Pick<ListenOptions, 'backlog'>
  readonly warn: Warn
  /** Resolves a host name. @default getaddrinfo */
  readonly lookup?: (host: string) => Promise<readonly string[]>
}

/**
 * Listens at every address of the host: `localhost` is both 127.0.0.1 and ::1, and a client may try either.
 * @example
 * await listen(listener, { name: 'clientPort', at: { host: 'localhost', port: 2181 }, warn })
 * @throws PORT_IN_USE, TRANSPORT_FAILED
 */
export async function listen(
  listener: Listener,
  { name, at, warn, lookup = addressesOf }: ListenSettings,
): Promise<void> {
  const where = `${name} ${hostAndPort(at)}`
  let addresses: readonly string[]
  try {
    addresses = await lookup(at.host)
  } catch (cause) {
    throw new ZooKeeperError('TRANSPORT_FAILED', `${where}: ${(cause as Error).message}`, { cause })
  }
  const places = addresses.map(host => ({ ...at, host }))
  const leftOut = await listener.listen(where, places)
  // The hosts file names ::1 even if IPv6 is off.
  const missed = leftOut.filter(address => address !== '::1')
  if (missed.length === 0) return
  const message = `${name} does not listen at every address of its host: this machine does not have some of them`
  warn(message, { host: at.host, missing: missed })
}

/** IPv4 first. */
async function addressesOf(host: string): Promise<readonly string[]> {
  const found = await systemLookup(host, { all: true })
  const addresses = found.sort((one, other) => one.family - other.family).map(({ address }) => address)
  return [...new Set(addresses)]
}

/** The bound address and port. Undefined while the listener is closed. */
export function addressOf(listener: Listener): ListeningAddress | undefined {
  const { address } = listener
  return address && { host: address.address, port: address.port }
}

/** `host:port`, with IPv6 addresses in brackets. */
export function hostAndPort({ host, port }: ListeningAddress): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

/** Strips the prefix of an IPv4-mapped IPv6 address. */
export function plainAddress(address = ''): string {
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address
}

/** A client's address and port in Java's format: `10.0.0.1:4321`, `[0:0:0:0:0:0:0:1]:4321`. */
export function remoteOf({
  remoteAddress = UNIX,
  remotePort = 0,
}: Pick<Socket, 'remoteAddress' | 'remotePort'>): string {
  const bytes = parseAddress(remoteAddress.split('%', 1)[0]!)
  const address = bytes === undefined ? remoteAddress : formatAddress(bytes)
  return hostAndPort({ host: address, port: remotePort })
}
