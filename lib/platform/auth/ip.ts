/**
 * `ip`: the address of a client. Every connection over a network has the identity `ip:ADDRESS` from the start.
 *
 * - An ACL names one address, or a range such as `10.0.0.0/8` or `2001:db8::/32`.
 * - An address does not authenticate a user, so the ACL scheme `auth` does not expand to it.
 * Source: ZooKeeper, IPAuthenticationProvider; IPv6 since 3.9.4 (ZOOKEEPER-4240).
 */
import type { Identities } from '../../model/tree/acl.js'
import { formatAddress, parseAddress, parseNumber, samePrefix } from '../../model/tree/ip-address.js'
import type { AuthScheme } from './auth-scheme.js'

export const ipScheme: AuthScheme = {
  name: 'ip',
  authenticates: false,
  acceptsId: id => parseRange(id) !== undefined,
  matches(id, identity) {
    const range = parseRange(id)
    const address = parseAddress(identity)
    return range !== undefined && address !== undefined && samePrefix(range.address, address, range.bits)
  },
  userName: identity => identity,
  /** Ignores what the client sends. The address is that of the socket. */
  authenticate: (_auth, { address }) => (address === undefined ? undefined : ipIdentities(address)),
}

/** The identity of a connection from this address, without its zone (`%eth0`). None if it is not an IP address. */
export function ipIdentities(address: string): Identities {
  const bytes = parseAddress(address.split('%', 1)[0]!)
  return bytes === undefined ? [] : [{ scheme: 'ip', id: formatAddress(bytes) }]
}

/** ZooKeeper accepts no IPv4 address inside an IPv6 address (`::ffff:10.0.0.1`) in an ACL. */
function parseRange(id: string): { readonly address: readonly number[]; readonly bits: number } | undefined {
  if (id.includes(':') && id.includes('.')) return undefined
  const slash = id.indexOf('/')
  const address = parseAddress(slash < 0 ? id : id.slice(0, slash))
  if (address === undefined) return undefined
  const bits = slash < 0 ? address.length * 8 : parseNumber(id.slice(slash + 1))
  return bits >= 0 && bits <= address.length * 8 ? { address, bits } : undefined
}
