/**
 * The interface of an authentication scheme. `authenticate` turns what a client sends into identities. The rest says
 * what these identities mean in an ACL (model/tree/acl.ts).
 *
 * - Implementations: authenticator.ts, and those of an application (`Peer.open({ authSchemes })`).
 * - All peers of an ensemble have the same schemes. The peer that a client is connected to authenticates it.
 * - The identities go with each later request of the connection.
 * ZooKeeper: AuthenticationProvider.
 */
import type { Identities, Identity, IdScheme } from '../../model/tree/acl.ts'

/** The identities that a connection has proved without an auth packet. The client port fills them in. */
export interface ProvedByConnection {
  /** By its TLS handshake. */
  x509?: Identities | undefined
  /** By its SASL exchange. */
  sasl?: Identities | undefined
}

/** The facts of a connection that a scheme may use. */
export interface ConnectionInfo {
  /**
   * The socket's remote address, never one that the client claims (CVE-2024-51504). Undefined for a client in this
   * process, `'unix'` for one at the Unix socket.
   */
  readonly address: string | undefined
  readonly proved?: Readonly<ProvedByConnection> | undefined
}

/** A scheme of your own for `addAuth` and ACLs. Give it to the option `authSchemes`. */
export interface AuthScheme extends IdScheme {
  /**
   * The identities that `auth` proves. Undefined or an exception refuses the client, and its connection ends.
   * Must be synchronous. Must not keep `auth`: it is a secret, and is zeroed afterwards.
   */
  authenticate(auth: Uint8Array, connection: ConnectionInfo): Identities | undefined
}

/** An operator also gets the identity `super`, which bypasses every ACL. */
export function withSuper(identity: Identity, isOperator: boolean): Identities {
  return isOperator ? [identity, { scheme: 'super', id: '' }] : [identity]
}
