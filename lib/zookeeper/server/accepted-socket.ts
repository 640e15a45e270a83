/**
 * An admitted socket. It becomes a `ClientConnection` at once, or after its TLS handshake.
 *
 * - It counts as sessionless until its connect request, so all limits of the port also apply to TLS handshakes.
 * - The first byte distinguishes TLS from plaintext: no connect request or four-letter word begins with 0x16.
 */
import type { Socket } from 'node:net'
import type { Identities } from '../../model/tree/acl.ts'
import type { ProvedByConnection } from '../../platform/auth/auth-scheme.ts'
import { ClientConnection } from './client-connection.ts'
import type { ConnectionDependencies, Origin } from './connection-dependencies.ts'
import { TLS_HANDSHAKE } from './incoming-frames.ts'
import type { ConnectionLimiter, Sessionless } from './limits/connection-limiter.ts'
import type { ListenerKind } from './listeners.ts'
import { remoteOf } from './listening.ts'
import type { TlsHandshakes } from './tls/tls-handshakes.ts'

export interface SocketDependencies extends ConnectionDependencies {
  readonly handshakes: TlsHandshakes | undefined
  readonly limiter: Pick<ConnectionLimiter, 'promote'>
}

const NOT_TLS = 'a client sent plaintext to a TLS port: its connection is closed'

export class AcceptedSocket implements Origin, Sessionless {
  readonly address: string
  readonly openedAt: number
  readonly proved: ProvedByConnection = {}
  isTls = false
  connection: ClientConnection | undefined
  readonly #socket: Socket
  readonly #deps: SocketDependencies

  constructor(socket: Socket, address: string, now: number, deps: SocketDependencies) {
    this.#socket = socket
    this.address = address
    this.openedAt = now
    this.#deps = deps
  }

  get remote(): string {
    return remoteOf(this.#socket)
  }

  begin(kind: ListenerKind): void {
    const socket = this.#socket
    socket.setNoDelay(true)
    if (kind === 'plain' || kind === 'unix') return this.#connect(socket)
    // A client that half-closes at this point cannot complete the handshake.
    socket.allowHalfOpen = false
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first)
      this.isTls = first[0] === TLS_HANDSHAKE
      if (this.isTls) return this.#deps.handshakes?.begin(socket, (secure, x509) => this.#connect(secure, x509))
      if (kind === 'unified') return this.#connect(socket.resume())
      this.#deps.warn(NOT_TLS, { client: this.remote })
      this.abort()
    })
  }

  #connect(socket: Socket, x509?: Identities): void {
    if (this.#socket.destroyed) return void socket.destroy()
    socket.allowHalfOpen = true
    if (socket !== this.#socket) endOnError(socket)
    if (x509 !== undefined) this.proved.x509 = x509
    this.connection = new ClientConnection(socket, this, this.#deps)
  }

  connectRequested(): void {
    this.#deps.limiter.promote(this)
  }

  abort(): void {
    if (this.connection === undefined) this.#socket.destroy()
    else this.connection.abort()
  }

  /** Called periodically. Closes the socket if it has exceeded a time limit. */
  sweep(now: number): void {
    if (this.connection !== undefined) this.connection.sweep(now)
    else if (now - this.openedAt > this.#deps.limits.sessionlessTimeoutMs) this.abort()
  }
}

/** Destroys the socket on an error; 'close' handlers do the clean-up. A TLS socket would otherwise stay open. */
export function endOnError(socket: Socket): void {
  socket.on('error', destroy)
}

function destroy(this: Socket): void {
  this.destroy()
}
