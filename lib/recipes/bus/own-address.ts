/** Finds the address at which the other instances of a bus reach this one, and where it listens. */

import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIP, isIPv6 } from 'node:net'
import { addressIn, isNetwork, isSubnet, visibleInterfaces } from '../../../transports/tcp/own-networks.ts'
import { resolveHost } from '../../../transports/tcp/resolve-host.ts'
import { isLoopback, parseTcpAddress } from '../../../transports/tcp/tcp-address.ts'
import type { Client } from '../../client/client.ts'
import { type BusVariable, internalsOf } from '../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isShortage, requireDescriptors } from '../../platform/descriptors.ts'
import type { BusPlace } from '../../platform/transport/bus-network.ts'
import { within } from '../../platform/waits.ts'

interface Place {
  /** What the others dial. */
  readonly address: string
  /** The interface. */
  readonly host: string
  readonly port: number
}

const LOOKUP_MS = 2000

export async function placeOf(zk: Client<unknown>, options: BusPlace): Promise<Place> {
  const { started } = internalsOf(zk)
  const variable = started?.variable ?? variableOfProcess
  const address =
    options.address ??
    started?.address ??
    ownAddressIn(variable('VIVARIUM_ADDRESS')) ??
    (await addressTowardsEnsemble(zk))
  // A name, or an address that is translated, says nothing about the interface.
  const isOwn = isLoopback(address) || (ownAddresses()?.includes(address) ?? (await canBind(address)))
  const host = isOwn ? address : (variable('VIVARIUM_LISTEN') ?? '::')
  return { address, host, port: options.port ?? portIn(variable('VIVARIUM_BUS_PORT'), variable('NODE_APP_INSTANCE')) }
}

/** For a client that is not from `start()`. `docker run --env-file` keeps the quotes. */
function variableOfProcess(name: BusVariable): string | undefined {
  return process.env[name]?.trim().replace(/^(["'])(.*)\1$/, '$2') || undefined
}

/** For a client that is no member of `start()`. The variable may name a subnet or an interface. */
function ownAddressIn(named: string | undefined): string | undefined {
  const mayBeNetwork = named && (isNetwork(named) || visibleInterfaces() !== undefined)
  const address = mayBeNetwork ? (addressIn(named) ?? named) : named
  if (address === undefined || !isSubnet(address)) return address
  throw new ZooKeeperError(
    'BAD_OPTIONS',
    `VIVARIUM_ADDRESS names the subnet ${named}, where this machine has no address`,
  )
}

/** The instances of PM2 share their variables, and each needs its own port. */
function portIn(text: string | undefined, instance = ''): number {
  if (text === undefined) return 0
  const port = Number(text) + (/^\d+$/.test(instance) ? Number(instance) : 0)
  if (/^\d+$/.test(text) && port >= 1 && port <= 65_535) return port
  throw new ZooKeeperError('BAD_OPTIONS', 'VIVARIUM_BUS_PORT must be a whole number from 1 to 65535')
}

/**
 * The instances are where the ensemble is reachable, so the address on the route to it is the one that they reach.
 * A server without members tells a client the address that it sees. Loopback is left if all is on this machine.
 */
async function addressTowardsEnsemble(zk: Client<unknown>): Promise<string> {
  const [list, identities] = await Promise.all([zk.memberList().catch(() => undefined), zk.whoAmI().catch(() => [])])
  const hosts = [
    ...Object.values(list?.members ?? {}).flatMap(({ address }) => parseTcpAddress(address)?.host ?? []),
    ...identities.flatMap(({ scheme, user }) => (scheme === 'ip' && isIP(user) !== 0 ? user : [])),
  ]
  const resolve = (host: string) =>
    within(internalsOf(zk).clock, LOOKUP_MS, undefined, signal => resolveHost(host, signal)).catch(() => [])
  const addresses = (await Promise.all([...new Set(hosts)].map(resolve))).flat().filter(each => !isLoopback(each))
  const own = ownAddresses() ?? []
  const found = addresses.find(address => own.includes(address))
  if (found !== undefined) return found
  for (const address of addresses) {
    const source = await sourceTowards(address).catch(error => {
      if (isShortage(error)) throw error
      return undefined
    })
    if (source !== undefined) return source
  }
  return '127.0.0.1'
}

/** Connecting a UDP socket chooses a route, and sends nothing. */
async function sourceTowards(address: string): Promise<string> {
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4')
  try {
    // Without `exclusive`, a worker of node:cluster would share the socket of the primary.
    await once(socket.bind({ exclusive: true }), 'listening')
    socket.connect(1, address)
    await once(socket, 'connect')
    return socket.address().address
  } finally {
    socket.close()
  }
}

/** Tells an address of this machine without the list of them. */
async function canBind(address: string): Promise<boolean> {
  if (isIP(address) === 0) return false
  await using socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4')
  return await once(socket.bind({ address, exclusive: true }), 'listening').then(
    () => true,
    () => false,
  )
}

/** Undefined if a sandbox hides them. */
function ownAddresses(): string[] | undefined {
  // The error of `networkInterfaces` has no code for a shortage.
  requireDescriptors('list the addresses of this machine')
  const interfaces = visibleInterfaces()
  return interfaces && Object.values(interfaces).flatMap(addresses => addresses?.map(({ address }) => address) ?? [])
}
