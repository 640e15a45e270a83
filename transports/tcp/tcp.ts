/** The function `tcp`, as an application calls it. */
import type { Transport } from '../../lib/platform/transport/transport.js'
import { withBlueprint } from '../blueprint.js'
import { resolveTcpOptions, type TcpOptions } from './tcp-options.js'
import { TcpTransport } from './tcp-transport.js'

/**
 * A transport over TCP. Members' addresses are `tcp://host:port`, with IPv6 literals in brackets.
 *
 * @example
 * const transport = tcp({ port: 2888 })                                            // loopback
 * const transport = tcp({ port: 2888, host: '10.0.0.1', tls: { key, cert, ca } })  // elsewhere: mutual TLS
 * const transport = tcp({ port: 2888, host: '10.0.0.1', secret })                  // or a secret: no encryption
 *
 * Throws BAD_OPTIONS, which lists all invalid options.
 * `listen` rejects with PORT_IN_USE, TRANSPORT_FAILED, or BAD_OPTIONS if tls.ca holds no certificate.
 * `dial` rejects with TRANSPORT_FAILED, ABORTED, or HANDSHAKE_REFUSED if one side did not prove the secret.
 */
export function tcp(options: TcpOptions): Transport {
  const transport = new TcpTransport(resolveTcpOptions(options))
  return withBlueprint(transport, { kind: 'tcp', options: copyOf(options) })
}

/** Copies the secrets, because the application may zero them once it has the transport. */
function copyOf({ port, host, advertise, insecure, secret, tls }: TcpOptions): unknown {
  const own = (value: string | Uint8Array | undefined) => (value instanceof Uint8Array ? new Uint8Array(value) : value)
  const ownTls = tls && { key: own(tls.key), cert: own(tls.cert), ca: own(tls.ca), names: tls.names?.slice() }
  return { port, host, advertise, insecure, secret: own(secret), tls: ownTls }
}
