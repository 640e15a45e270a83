/**
 * Performs the TLS handshake on admitted sockets, and derives each client's x509 identity.
 *
 * - An untrusted certificate closes the connection, even with `clientAuth: 'want'`.
 * - The limits for sessionless connections bound the duration and the number of handshakes (accepted-socket.ts).
 * ZooKeeper: NettyServerCnxnFactory.
 */
import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { reasonIn } from '../../../model/errors.ts'
import type { Identities } from '../../../model/tree/acl.ts'
import { withSuper } from '../../../platform/auth/auth-scheme.ts'
import type { ResolvedClientTls } from '../../../platform/auth/client-tls.ts'
import { subjectOf } from '../../../platform/auth/x509-subject.ts'
import { remoteOf, type Warn } from '../listening.ts'
import { PinnedCertificates, type TlsSettings } from './tls-settings.ts'

/** @param x509 undefined without a certificate */
type Secured = (socket: TLSSocket, x509: Identities | undefined) => void

/** Separate messages have separate rate limits, so port scans do not hide certificate errors. */
const FAILED = 'a TLS handshake has failed: its connection is closed'
const REFUSED = 'the certificate of a client is refused: its connection is closed'

export class TlsHandshakes {
  readonly #options: ResolvedClientTls
  readonly #clock: { wall(): number }
  readonly #warn: Warn
  /** Keyed by both endpoints, since Node.js documents no way to get from a TLS socket to the underlying socket. */
  readonly #waiting = new Map<string, Secured>()
  /** Only performs handshakes; it never listens. */
  #server: Server | undefined

  constructor(options: ResolvedClientTls, clock: { wall(): number }, warn: Warn) {
    this.#clock = clock
    this.#options = options
    this.#warn = warn
  }

  /** Applies to later handshakes. */
  use(settings: TlsSettings): void {
    const { clientAuth } = this.#options
    const pinned = new PinnedCertificates(settings)
    // `#identitiesOf` enforces this anyway. OpenSSL additionally alerts a client that sent no certificate.
    const clientCert = {
      requestCert: clientAuth !== 'none',
      rejectUnauthorized: clientAuth === 'need' && pinned.isEmpty,
    }
    this.#server = createServer({ ...settings, ...clientCert })
      .on('secureConnection', socket => this.#secured(socket, pinned))
      .on('tlsClientError', (error, socket) => this.#failed(error, socket))
  }

  /** Calls `secured`, or closes the socket. */
  begin(socket: Socket, secured: Secured): void {
    const ends = endsOf(socket)
    if (this.#server === undefined || this.#waiting.has(ends)) return void socket.destroy()
    this.#waiting.set(ends, secured)
    socket.once('close', () => this.#waiting.delete(ends))
    this.#server.emit('connection', socket)
  }

  #secured(socket: TLSSocket, pinned: PinnedCertificates): void {
    const secured = this.#waiting.get(endsOf(socket))
    if (secured === undefined) return void socket.destroy()
    let x509: Identities | undefined
    try {
      x509 = this.#identitiesOf(socket, pinned)
    } catch (error) {
      this.#warn(REFUSED, { client: remoteOf(socket), reason: reasonIn(error) })
      return void socket.destroy()
    }
    secured(socket, x509)
  }

  #identitiesOf(socket: TLSSocket, pinned: PinnedCertificates): Identities | undefined {
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined && this.#options.clientAuth === 'need')
      throw new Error('the client sent no certificate')
    if (certificate === undefined) return undefined
    if (!socket.authorized && !pinned.accepts(certificate, this.#clock.wall()))
      throw new Error(String(socket.authorizationError))
    const id = subjectOf(certificate.raw)
    // Without a subject there is no identity: all such certificates would be the same user.
    return id === '' ? undefined : withSuper({ scheme: 'x509', id }, id === this.#options.superUser)
  }

  #failed(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    // A closed TLS socket has lost its address. The underlying socket still has it; it is used only for the log.
    const client = remoteOf((socket as { _parent?: Socket })._parent ?? socket)
    if (socket.authorizationError) this.#warn(REFUSED, { client, reason: String(socket.authorizationError) })
    else if (error.code !== 'ECONNRESET') this.#warn(FAILED, { client, reason: error.code ?? error.message })
    socket.destroy()
  }
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`
}
