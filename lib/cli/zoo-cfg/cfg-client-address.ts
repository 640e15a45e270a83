/**
 * The address for ZooKeeper's clients: `clientPort` and `clientPortAddress`, or the part after `;` in `server.N`.
 * The same holds for `secureClientPort` and the part after the second `;`.
 *
 * - If both are given, they must agree, and the `server.N` line takes precedence.
 * - The address `0.0.0.0`, or none, agrees with every address of the same port.
 * - A port without a login is on loopback, unless a line names its address. ZooKeeper listens everywhere, and writes
 *   `0.0.0.0` into `server.N` lines by itself, so that names none.
 * Source: QuorumPeerConfig.setupClientPort.
 */
import { isIP, SocketAddress } from 'node:net'
import type { HostAndPort } from '../../../transports/tcp/tcp-address.ts'
import { type CfgServer, listeningHost } from './cfg-members.ts'
import { JAAS_FILE } from './cfg-sasl.ts'
import type { CfgValues } from './cfg-values.ts'

type PortKey = 'clientPort' | 'secureClientPort'

/** What decides the address of a port for which the file names none. */
export interface Access {
  /** Every client must prove a password or a certificate that the server knows. */
  readonly hasLogin: boolean
  /** The members are not all on loopback, so their clients are hardly there. */
  readonly spansMachines: boolean
}

/** Undefined when the file has no such port. */
export function readClientAddress(
  values: CfgValues,
  own: CfgServer | undefined,
  key: PortKey,
  { hasLogin, spansMachines }: Access,
): HostAndPort | undefined {
  const address = agreedAddress(values, own, key)
  if (address === undefined || !isAny(address.host)) return address
  const named = values.raw(`${key}Address`)
  if (named !== undefined) return { ...address, host: listeningHost(bare(named) || '127.0.0.1') }
  if (hasLogin) return address
  if (spansMachines)
    values.errors.push(
      `${key} would give all data to the network without a login. Require one by the lines ` +
        `sessionRequireClientSASLAuth=true and ${JAAS_FILE}=FILE. Or add ${key}Address=127.0.0.1 for local clients, ` +
        `or ${key}Address=0.0.0.0 if the network is trusted`,
    )
  return { ...address, host: '127.0.0.1' }
}

function agreedAddress(values: CfgValues, own: CfgServer | undefined, key: PortKey): HostAndPort | undefined {
  const listed = own?.[key]
  const main = readAddress(values, key, listed !== undefined)
  if (own === undefined || listed === undefined) return main
  const client = { host: listeningHost(listed.host), port: listed.port }
  if (main === undefined) return client
  const areNamed = !isAny(main.host) && !isAny(client.host)
  const differ = main.port !== client.port || (areNamed && areSame(main.host, client.host) === false)
  const [first, second] = [textOf(main), `${textOf(client)} of server.${own.id}`]
  if (differ) values.errors.push(`${key}: ${first} contradicts ${second}; remove one of the two`)
  else if (areNamed && areSame(main.host, client.host) === undefined)
    values.warnings.push(`${key}Address: ${first} is not used, but ${second}`)
  return client
}

/** Reads a port key together with its `…Address` key. */
function readAddress(values: CfgValues, key: PortKey, isListed: boolean): HostAndPort | undefined {
  const port = values.number(key)
  const host = values.raw(`${key}Address`)
  if (host === '') values.warnings.push(`${key}Address has no value: it is 127.0.0.1, as in ZooKeeper`)
  if (port !== undefined) return { host: listeningHost(host === '' ? '127.0.0.1' : bare(host)), port }
  if (host !== undefined && values.raw(key) === undefined && !isListed)
    values.errors.push(`${key}Address is set, but ${key} is not`)
  return undefined
}

/** Undefined if the comparison would need DNS. */
function areSame(one: string, other: string): boolean | undefined {
  const [a, b] = [literalOf(one), literalOf(other)]
  if (a === b) return true
  return isIP(a) === 0 || isIP(b) === 0 ? undefined : false
}

function literalOf(host: string): string {
  if (isIP(host) === 6) return new SocketAddress({ address: host, family: 'ipv6' }).address
  return host.toLowerCase() === 'localhost' ? '127.0.0.1' : host.toLowerCase()
}

function isAny(host: string): boolean {
  return literalOf(host) === '::'
}

function bare(host: string | undefined): string | undefined {
  return host?.replace(/^\[|\]$/g, '')
}

function textOf({ host, port }: HostAndPort): string {
  return `${isAny(host) ? '0.0.0.0' : host}:${port}`
}
