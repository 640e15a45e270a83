/**
 * Starts TLS 1.3 with a pre-shared key on a connected socket (RFC 8446, psk_dhe_ke).
 *
 * - The handshake has an ephemeral key exchange, so a secret that leaks later does not decrypt a recording.
 * - A server may ignore the key and show a certificate, and Node.js then goes on. The dialler refuses that.
 * - The acceptor has no certificate. It answers every identity with the key, so it never resumes a session.
 */
import { constants } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect, createSecureContext, createServer, type SecureContext, type Server, type TLSSocket } from 'node:tls'
import type { Role } from './shared-secret.ts'

/** Bun and Deno ignore `pskCallback`. BoringSSL, which Electron uses, does not call it in TLS 1.3. */
export const RUNTIME_HAS_PSK = !['bun', 'deno', 'electron'].some(name => name in process.versions)

const CONTEXT = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  // OpenSSL ties the key of `pskCallback` to SHA-256.
  ciphers: 'TLS_AES_128_GCM_SHA256',
  // The default groups double the CPU time of a dial. Every implementation of TLS 1.3 has this one.
  ecdhCurve: 'P-256',
  // Trusts no certificate, and does not load the system's.
  ca: [] as string[],
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const
const IDENTITY = 'vivarium'

export interface PskHandshake {
  readonly role: Role
  readonly key: Uint8Array
  /** The other side has proven the key. */
  secured(socket: TLSSocket): void
  /** The socket is being destroyed. May be left out if the socket underneath closes. */
  failed(error: Error): void
}

export class PskTls {
  #context: SecureContext | undefined
  #server: Server | undefined
  /** The accepted sockets in their handshake, by `endsOf`. */
  readonly #accepting = new Map<string, PskHandshake>()

  start(raw: Socket, handshake: PskHandshake): void {
    if (handshake.role === 'dialler') this.#dial(raw, handshake)
    else this.#accept(raw, handshake)
  }

  #dial(raw: Socket, { key, secured, failed }: PskHandshake): void {
    this.#context ??= createSecureContext(CONTEXT)
    const socket = connect({
      socket: raw,
      secureContext: this.#context,
      pskCallback: () => ({ psk: key, identity: IDENTITY }),
      // The check below decides, whatever NODE_TLS_REJECT_UNAUTHORIZED says.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    })
    socket.on('error', failed)
    socket.once('secureConnect', () => {
      // OpenSSL reports a handshake by a pre-shared key as a reused session.
      if (!socket.isSessionReused()) return void socket.destroy(new Error('it showed a certificate instead'))
      socket.off('error', failed)
      secured(socket)
    })
  }

  #accept(raw: Socket, handshake: PskHandshake): void {
    const ends = endsOf(raw)
    this.#accepting.set(ends, handshake)
    raw.once('close', () => this.#accepting.get(ends) === handshake && this.#accepting.delete(ends))
    this.#server ??= this.#createServer()
    this.#server.emit('connection', raw)
  }

  /** It never listens. Only a server's sockets report the TLS errors that follow the handshake. */
  #createServer(): Server {
    const handshakes = new WeakMap<TLSSocket, PskHandshake | undefined>()
    const pskCallback = (socket: TLSSocket) => {
      const handshake = this.#accepting.get(endsOf(socket))
      handshakes.set(socket, handshake)
      return handshake?.key ?? null
    }
    return createServer({ ...CONTEXT, pskCallback })
      .on('secureConnection', socket => {
        const handshake = handshakes.get(socket)
        if (handshake === undefined) socket.destroy()
        else handshake.secured(socket)
      })
      .on('tlsClientError', (error, socket) => {
        handshakes.get(socket)?.failed(error)
        socket.destroy()
      })
  }
}

function endsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
