/** The listeners of a client port: its TCP port, a second one for TLS, and a Unix socket. They share all limits. */

import { chmodSync, lstatSync, renameSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { resolve as resolvePath } from 'node:path'
import { reasonIn, ZooKeeperError } from '../../model/errors.ts'
import type { ResolvedClientTls } from '../../platform/auth/client-tls.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { Listener } from '../../platform/transport/listener.ts'
import { removeStale, withLock } from '../../platform/transport/socket-file.ts'
import { addressOf, type ListeningAddress, type ListenSettings, listen, type Warn } from './listening.ts'

/** `unified` accepts both plaintext and TLS connections. */
export type ListenerKind = 'plain' | 'tls' | 'unified' | 'unix'

export interface ListenerOptions {
  readonly host: string
  /** 0 for any free port. */
  readonly port: number | undefined
  readonly path: string | undefined
  readonly pathMode: number
  readonly tls: ResolvedClientTls | undefined
  readonly listenBacklog: number
  readonly keepAlive: boolean
}

interface ListenerDependencies {
  readonly options: ListenerOptions
  readonly clock: ClientClock
  readonly warn: Warn
}

export class Listeners {
  readonly #deps: ListenerDependencies
  readonly #main: Listener
  readonly #secure: Listener
  readonly #unix: UnixSocket
  readonly #newListener: (kind: ListenerKind) => Listener
  readonly #listed = new Map<Listener, ListedPort>()

  constructor(deps: ListenerDependencies, accept: (socket: Socket, kind: ListenerKind) => void) {
    this.#deps = deps
    // A client may half-close after its last request and wait for the responses, as FourLetterWordMain does.
    const sockets = { allowHalfOpen: true, keepAlive: deps.options.keepAlive }
    const listener = (kind: ListenerKind) =>
      new Listener(
        createServer(sockets, socket => accept(socket, kind)),
        sockets,
      )
    this.#newListener = listener
    this.#main = listener(mainKind(deps.options))
    this.#secure = listener('tls')
    this.#unix = new UnixSocket(listener('unix'), deps.clock)
  }

  /** @throws PORT_IN_USE, TRANSPORT_FAILED, BAD_OPTIONS */
  async open(): Promise<void> {
    const { options, warn } = this.#deps
    const { host, port, tls, path, pathMode, listenBacklog: backlog } = options
    if (port !== undefined)
      await this.#listen(this.#main, mainKind(options), { name: 'clientPort', at: { host, port, backlog }, warn })
    if (tls?.port !== undefined) {
      const at = { host: tls.host ?? host, port: tls.port, backlog }
      await this.#listen(this.#secure, 'tls', { name: 'secureClientPort', at, warn })
    }
    if (path !== undefined) await this.#unix.open(path, pathMode, backlog)
  }

  useListed(port: number | undefined, securePort: number | undefined): void {
    this.#listed.get(this.#main)?.use(port)
    this.#listed.get(this.#secure)?.use(securePort)
  }

  get address(): ListeningAddress | undefined {
    return addressOf(this.#main)
  }

  get secureAddress(): ListeningAddress | undefined {
    return this.#deps.options.tls && (addressOf(this.#secure) ?? this.address)
  }

  /** Stops listening. Resolves when the last connection has ended. */
  async close(): Promise<void> {
    await Promise.all([this.#main, this.#secure, this.#unix, ...this.#listed.values()].map(each => each.close()))
  }

  #listen(listener: Listener, kind: ListenerKind, configured: ListenSettings): Promise<void> {
    this.#listed.set(listener, new ListedPort(configured, () => this.#newListener(kind)))
    return listen(listener, configured)
  }
}

function mainKind({ tls }: ListenerOptions): ListenerKind {
  if (tls?.portUnification) return 'unified'
  return tls !== undefined && tls.port === undefined ? 'tls' : 'plain'
}

/**
 * A second listening port beside a configured one, while the member list names another port for this peer.
 * It listens on the configured interface, so a reconfig exposes the peer to no further network.
 */
class ListedPort {
  readonly #configured: ListenSettings
  readonly #newListener: () => Listener
  #port: number
  #listener: Listener | undefined
  #closed: Promise<unknown> = Promise.resolve()

  constructor(configured: ListenSettings, newListener: () => Listener) {
    this.#configured = configured
    this.#newListener = newListener
    this.#port = configured.at.port
  }

  /** Connections to the previous port stay open. @param port @default only the configured port */
  use(port = this.#configured.at.port): void {
    if (port === this.#port) return
    const { name, at, warn } = this.#configured
    const listener = port === at.port ? undefined : this.#newListener()
    this.#closed = Promise.all([this.#closed, this.#listener?.close()]).then(() => undefined)
    this.#port = port
    this.#listener = listener
    if (listener === undefined) return
    listen(listener, { name, at: { ...at, port }, warn }).catch((error: unknown) => {
      if (listener !== this.#listener) return
      warn(`${name} does not listen at the port that the member list names`, { port, why: reasonIn(error) })
    })
  }

  /** Resolves when the last connection has ended. */
  close(): Promise<unknown> {
    this.use()
    return this.#closed
  }
}

/**
 * The client port as a Unix socket, on Windows as a named pipe.
 *
 * - The socket appears at its path with its final mode, whatever the umask is. It is created in the private lock
 *   directory and then renamed.
 * - A stale socket of a dead process is replaced. No other file is.
 */
class UnixSocket {
  readonly #listener: Listener
  readonly #clock: ClientClock
  #file: { readonly path: string; readonly inode: number } | undefined

  constructor(listener: Listener, clock: ClientClock) {
    this.#listener = listener
    this.#clock = clock
  }

  /** @throws PORT_IN_USE; BAD_OPTIONS if another file is there; TRANSPORT_FAILED */
  async open(path: string, mode: number, backlog: number): Promise<void> {
    const name = `clientPort.path ${path}`
    if (process.platform === 'win32') return void (await this.#listener.listen(name, [{ path, backlog }]))
    const pause = (ms: number) => new Promise<void>(resolve => this.#clock.schedule(ms, resolve))
    try {
      await withLock(path, pause, async lock => {
        await removeStale(path)
        const hidden = `${lock}/s`
        await this.#listener.listen(name, [{ path: hidden, backlog }])
        chmodSync(hidden, mode)
        this.#file = { path: resolvePath(path), inode: lstatSync(hidden).ino }
        renameSync(hidden, path)
      })
    } catch (cause) {
      if (cause instanceof ZooKeeperError) throw cause
      const message = `${name}: its directory must exist and be writable (${reasonIn(cause)})`
      throw new ZooKeeperError('TRANSPORT_FAILED', message, { cause })
    }
  }

  close(): Promise<void> {
    const file = this.#file
    try {
      if (file !== undefined && lstatSync(file.path).ino === file.inode) rmSync(file.path)
    } catch {
      // The file is gone, or the process has dropped its privileges. The next start removes what is left.
    }
    return this.#listener.close()
  }
}
