/** A client port that gets its connections from the peer port (platform/transport/tunnel.ts). */
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { TunnelServer } from '../../host/clients/tunnels.ts'
import { hostAndPortOf } from '../../model/members/server-lines.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import type { Connection, ConnectionHandlers } from '../../platform/transport/transport.ts'
import { sendThrough } from '../../platform/transport/tunnel.ts'
import { ClientPort, type ClientPortDependencies } from './client-port.ts'

export function tunnelPort(dependencies: ClientPortDependencies): TunnelServer {
  const port = new ClientPort(dependencies)
  return {
    accept(connection) {
      const socket = new TunnelSocket(connection)
      port.accept(socket as unknown as Socket)
      return socket
    },
    close: () => port.close(),
  }
}

/** What a client port uses of a socket. Unlike a stream it has no buffers of its own, and runs on virtual time. */
class TunnelSocket extends EventEmitter implements ConnectionHandlers {
  readonly remoteAddress: string
  readonly remotePort: number | undefined
  destroyed = false
  readonly #connection: Connection
  #isPaused = false
  /** The callbacks of the writes since the connection's buffer is full. Undefined while it has room. */
  #waiting: Set<() => void> | undefined

  constructor(connection: Connection) {
    super()
    this.#connection = connection
    const remote = hostAndPortOf(connection.remote)
    this.remoteAddress = remote?.host.replace(/^\[|\]$/g, '') ?? connection.remote
    this.remotePort = remote?.port
    this.once('askToMove', () => connection.send([new Uint8Array()]))
  }

  frame(bytes: Uint8Array): void {
    this.emit('data', Buffer.from(bytes))
  }

  drained(): void {
    const waiting = this.#waiting ?? []
    this.#waiting = undefined
    for (const written of waiting) written()
  }

  closed(): void {
    this.destroyed = true
    this.emit('close')
  }

  /** Bytes count as written while the connection has room, because it reports their end only after it was full. */
  get writableLength(): number {
    return this.#waiting === undefined ? 0 : this.#connection.bufferedBytes
  }

  write(data: Uint8Array | string, written?: () => void): void {
    if (!sendThrough(this.#connection, typeof data === 'string' ? Buffer.from(data) : data)) this.#waiting ??= new Set()
    if (written === undefined) return
    if (this.#waiting === undefined) queueMicrotask(written)
    else this.#waiting.add(written)
  }

  isPaused(): boolean {
    return this.#isPaused
  }

  pause(): void {
    this.#isPaused = true
    this.#connection.pause()
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#connection.resume()
  }

  /** The transport has set the options of its socket. */
  setNoDelay(): void {}

  destroySoon(): void {
    this.#connection.close()
  }

  destroy(): void {
    this.destroyed = true
    this.#connection.destroy()
  }
}
