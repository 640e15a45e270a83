/**
 * All authentication schemes of one peer. An unknown scheme refuses the client, and so does a scheme that throws.
 *
 * - The exception of a scheme is dropped, since it may hold a secret.
 * - The client's credentials are zeroed before the answer is sent (etcd CVE-2021-28235).
 */
import type { Identities } from '../../model/tree/acl.js'
import { type AuthScheme, type ConnectionInfo, withSuper } from './auth-scheme.js'
import { DIGEST_ALGORITHM, digestOf } from './digest.js'
import { ipScheme } from './ip.js'
import { sameText } from './same-text.js'

export class Authenticator {
  readonly #schemes: ReadonlyMap<string, AuthScheme>

  constructor(schemes: Iterable<AuthScheme>) {
    this.#schemes = new Map([...schemes].map(scheme => [scheme.name, scheme]))
  }

  /** Undefined refuses the client. */
  authenticate(scheme: string, auth: Uint8Array, connection: ConnectionInfo): Identities | undefined {
    try {
      return this.#schemes.get(scheme)?.authenticate(auth, connection)
    } catch {
      return undefined
    } finally {
      auth.fill(0)
    }
  }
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
export const saslScheme: AuthScheme = {
  name: 'sasl',
  authenticates: true,
  acceptsId: id => !id.includes('@') || /^[^/@]*(?:\/[^/@]*)?@[^/@]*$/.test(id),
  matches: (id, identity) => identity === id || identity === 'super',
  userName: identity => identity,
  authenticate: (_auth, { proved }) => proved?.sasl,
}
