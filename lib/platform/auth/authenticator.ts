/**
 * All authentication schemes of one peer. An unknown scheme refuses the client, and so does a scheme that throws.
 *
 * - The exception of a scheme is dropped, since it may hold a secret.
 * - The client's credentials are zeroed before the answer is sent (etcd CVE-2021-28235).
 */
import type { Identities } from '../../model/tree/acl.ts'
import { formatAddress, parseAddress, parseNumber, samePrefix } from '../../model/tree/ip-address.ts'
import type { FailureLog } from '../failure-log.ts'
import { type AuthScheme, type ConnectionInfo, withSuper } from './auth-scheme.ts'
import { DIGEST_ALGORITHM, digestOf, sameText } from './digest.ts'

export class Authenticator {
  readonly #schemes: ReadonlyMap<string, AuthScheme>
  readonly #failures: FailureLog | undefined

  constructor(schemes: Iterable<AuthScheme>, failures?: FailureLog) {
    this.#failures = failures
    this.#schemes = new Map([...schemes].map(scheme => [scheme.name, scheme]))
  }

  /** Undefined refuses the client. */
  authenticate(scheme: string, auth: Uint8Array, connection: ConnectionInfo): Identities | undefined {
    try {
      return this.#schemes.get(scheme)?.authenticate(auth, connection)
    } catch (error) {
      this.#failures?.write('an auth scheme threw, and its client is refused', { scheme, error: withoutMessage(error) })
      return undefined
    } finally {
      auth.fill(0)
    }
  }
}

/** A message may quote the credentials, as that of `JSON.parse` does. The name, the code and the frames stay. */
function withoutMessage(error: unknown): Error {
  const { name = 'Error', code, message, stack } = Object(error)
  const frames =
    String(stack)
      .replace(String(message), '')
      .match(/^ +at .*/gm) ?? []
  return Object.assign(new Error(), { name, code, stack: [name, ...frames].join('\n') })
}

/** The built-in schemes. The arguments are those of `digestScheme`. */
export function standardSchemes(superDigest?: string, digestAlgorithm?: string): readonly AuthScheme[] {
  return [digestScheme(superDigest, digestAlgorithm), ipScheme, x509Scheme, saslScheme]
}

/**
 * `digest`: a user name and password. ZooKeeper: DigestAuthenticationProvider.
 * - No client is refused. Another password gives another identity.
 * - Clients without ADMIN see masked ids. Events and logs show only `userName`, which stops at the colon.
 *
 * @param superDigest `user:BASE64(SHA1("user:password"))` of the user that bypasses every ACL. @default none
 * @param algorithm the name of the hash in node:crypto
 */
export function digestScheme(superDigest?: string, algorithm = DIGEST_ALGORITHM): AuthScheme {
  return {
    name: 'digest',
    authenticates: true,
    acceptsId: isDigestId,
    matches: sameText,
    userName: identity => identity.slice(0, Math.max(identity.indexOf(':'), 0)),
    authenticate(auth) {
      const id = digestOf(Buffer.from(auth.buffer, auth.byteOffset, auth.byteLength).toString('utf8'), algorithm)
      return withSuper({ scheme: 'digest', id }, superDigest !== undefined && sameText(id, superDigest))
    },
  }
}

/** Whether the id has two parts. Empty parts at the end do not count, as in Java's `split`. */
function isDigestId(id: string): boolean {
  const parts = id.split(':')
  while (parts.at(-1) === '') parts.pop()
  return parts.length === 2
}

/**
 * `x509`: the subject of the client's certificate, from the TLS handshake. An auth packet only confirms it, and is
 * refused on a connection without a certificate. ZooKeeper: X509AuthenticationProvider.
 */
export const x509Scheme: AuthScheme = {
  name: 'x509',
  authenticates: true,
  acceptsId: id => id.length > 0,
  matches: sameText,
  userName: identity => identity,
  authenticate: (_auth, { proved }) => proved?.x509,
}

/**
 * `sasl`: the user name from a SASL exchange. The bytes of an auth packet are ignored.
 * - The user `super` matches every entry of this scheme, as in ZooKeeper (SASLAuthenticationProvider).
 * - An ACL may name Kerberos principals (KerberosName), so that ZooKeeper's ACLs can be imported.
 */
const saslScheme: AuthScheme = {
  name: 'sasl',
  authenticates: true,
  acceptsId: id => !id.includes('@') || /^[^/@]*(?:\/[^/@]*)?@[^/@]*$/.test(id),
  matches: (id, identity) => identity === id || identity === 'super',
  userName: identity => identity,
  authenticate: (_auth, { proved }) => proved?.sasl,
}

/**
 * `ip`: the address of a client. Every connection over a network has the identity `ip:ADDRESS` from the start.
 *
 * - An ACL names one address, or a range such as `10.0.0.0/8` or `2001:db8::/32`.
 * - An address does not authenticate a user, so the ACL scheme `auth` does not expand to it.
 * Source: ZooKeeper, IPAuthenticationProvider; IPv6 since 3.9.4 (ZOOKEEPER-4240).
 */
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
