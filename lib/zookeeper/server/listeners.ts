/** The listeners of a client port: its TCP port, a second one for TLS, and a Unix socket. They share all limits. */
import { createServer, type Socket } from 'node:net'
import type { ResolvedClientTls } from '../../platform/auth/client-tls.js'
import type { ClientClock } from '../../platform/clock.js'
import { Listener } from '../../platform/transport/listener.js'
import type { Warn } from './limits/rare-warnings.js'
import { ListedPort } from './listed-port.js'
import { addressOf, type ListeningAddress, type ListeningPorts, listen } from './listening.js'
import { UnixSocket } from './unix-socket.js'

/** `unified` accepts both plaintext and TLS connections. */
export type Entrance = 'plain' | 'tls' | 'unified' | 'unix'

export interface EntranceOptions {
  readonly host: string
  /** 0 for any free port. */
  readonly port: number | undefined
  readonly path: string | undefined
  readonly pathMode: number
  readonly tls: ResolvedClientTls | undefined
  readonly listenBacklog: number
  readonly keepAlive: boolean
}

export interface EntrancePorts {
  readonly options: EntranceOptions
  readonly clock: ClientClock
  readonly warn: Warn
}

export class Entrances {
  readonly #ports: EntrancePorts
  readonly #main: Listener
  readonly #secure: Listener
  readonly #unix: UnixSocket
  readonly #newListener: (entrance: Entrance) => Listener
  readonly #listed = new Map<Listener, ListedPort>()

  constructor(ports: EntrancePorts, accept: (socket: Socket, entrance: Entrance) => void) {
    this.#ports = ports
    // A client may half-close after its last request and wait for the responses, as FourLetterWordMain does.
    const sockets = { allowHalfOpen: true, keepAlive: ports.options.keepAlive }
    const listener = (entrance: Entrance) =>
      new Listener(
        createServer(sockets, socket => accept(socket, entrance)),
        sockets,
      )
    this.#newListener = listener
    this.#main = listener(mainEntrance(ports.options))
    this.#secure = listener('tls')
    this.#unix = new UnixSocket(listener('unix'), ports.clock)
  }

  /** @throws PORT_IN_USE, TRANSPORT_FAILED, BAD_OPTIONS */
  async open(): Promise<void> {
    const { options, warn } = this.#ports
    const { host, port, tls, path, pathMode, listenBacklog: backlog } = options
    if (port !== undefined)
      await this.#listen(this.#main, mainEntrance(options), { name: 'clientPort', at: { host, port, backlog }, warn })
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
    return this.#ports.options.tls && (addressOf(this.#secure) ?? this.address)
  }

  /** Stops listening. Resolves when the last connection has ended. */
  async close(): Promise<void> {
    await Promise.all([this.#main, this.#secure, this.#unix, ...this.#listed.values()].map(each => each.close()))
  }

  #listen(listener: Listener, entrance: Entrance, configured: ListeningPorts): Promise<void> {
    this.#listed.set(listener, new ListedPort(configured, () => this.#newListener(entrance)))
    return listen(listener, configured)
  }
}

function mainEntrance({ tls }: EntranceOptions): Entrance {
  if (tls?.portUnification) return 'unified'
  return tls !== undefined && tls.port === undefined ? 'tls' : 'plain'
}
