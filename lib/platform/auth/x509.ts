/**
 * `x509`: the subject of a client's certificate. A connection has this identity from its TLS handshake on.
 * An auth packet with this scheme only confirms it, and is refused on a connection without a certificate.
 * Source: ZooKeeper, X509AuthenticationProvider.
 */
import type { AuthScheme } from './auth-scheme.js'
import { sameText } from './same-text.js'

export const x509Scheme: AuthScheme = {
  name: 'x509',
  authenticates: true,
  acceptsId: id => id.length > 0,
  matches: sameText,
  userName: identity => identity,
  authenticate: (_auth, { proved }) => proved?.x509,
}
