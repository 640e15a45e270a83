/**
 * `sasl`: the name of a user who has passed a SASL exchange. The bytes of an auth packet prove nothing here.
 *
 * - The user `super` matches every entry of this scheme, as in ZooKeeper.
 * - An ACL may name Kerberos principals, so that ZooKeeper's ACLs can be taken over.
 * Source: ZooKeeper, SASLAuthenticationProvider and KerberosName.
 */
import type { AuthScheme } from './auth-scheme.js'

export const saslScheme: AuthScheme = {
  name: 'sasl',
  authenticates: true,
  acceptsId: id => !id.includes('@') || /^[^/@]*(?:\/[^/@]*)?@[^/@]*$/.test(id),
  matches: (id, identity) => identity === id || identity === 'super',
  userName: identity => identity,
  authenticate: (_auth, { proved }) => proved?.sasl,
}
