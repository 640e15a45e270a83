/**
 * One server that listens at several addresses under one port, such as every address of a host name.
 *
 * - The port belongs to this process alone. By default all workers of `node:cluster` share it.
 * - If the port is taken at one of the addresses, the server listens at none of them.
 * - Addresses that this machine does not have are skipped, as long as it has at least one.
 */
import { once } from 'node:events'
import { type AddressInfo, createServer, type ListenOptions, type Server, type ServerOpts } from 'node:net'
import { ZooKeeperError } from '../../model/errors.ts'

/** The address belongs to another machine, IPv6 is off, or a link-local address comes without its interface. */
const NOT_HERE: readonly (string | undefined)[] = ['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL']
/** With port 0: how many ports are tried until one is free at every address. */
const ATTEMPTS_MAX = 10

export class Listener {
  readonly #server: Server
  readonly #sockets: ServerOpts
  /** One server for each further address. It hands its connections to `#server`. */
  readonly #others: Server[] = []
  #listening: Promise<unknown> | undefined
  #closed = false

  /**
   * @param server gets the connections of all addresses, by its event 'connection'
   * @param sockets the options with which `server` makes its sockets
   */
  constructor(server: Server, sockets: ServerOpts = {}) {
    this.#server = server
    this.#sockets = sockets
    // A failed accept (no file descriptor left) concerns that connection only.
    server.on('error', () => undefined)
  }

  /** The first address, with the actual port. Undefined while it does not listen, or if it listens at a path. */
  get address(): AddressInfo | undefined {
    const address = this.#server.address()
    return address === null || typeof address === 'string' ? undefined : address
  }

  /**
   * @param name the prefix of an error message
   * @param places one for each address. The host `::` means all IPv4 and IPv6 addresses that the machine has.
   * @returns the hosts that were skipped
   * @throws PORT_IN_USE, TRANSPORT_FAILED
   */
  async listen(name: string, places: readonly ListenOptions[]): Promise<readonly string[]> {
    try {
      const listening = this.#bind(places)
      this.#listening = listening
      return await listening
    } catch (error) {
      const cause = error as NodeJS.ErrnoException
      const message = `${name}: ${cause.message}`
      if (cause.code !== 'EADDRINUSE') throw new ZooKeeperError('TRANSPORT_FAILED', message, { cause })
      throw new ZooKeeperError('PORT_IN_USE', `${message}. Stop what listens there, or choose another one`, { cause })
    }
  }

  /** Stops listening. Resolves when the last connection has closed. The owner must close them. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#listening?.catch(() => undefined)
    const servers = [this.#server, ...this.#others]
    await Promise.all(servers.map(server => new Promise<void>(resolve => server.close(() => resolve()))))
  }

  async #bind(places: readonly ListenOptions[]): Promise<readonly string[]> {
    const anyPort = places.length > 1 && places.every(({ port }) => port === 0)
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#bindEach(places)
      } catch (error) {
        // Does not wait for connections: a client may have connected at the first address already.
        for (const server of [this.#server, ...this.#others]) if (server.listening) server.close()
        if (!anyPort || attempt === ATTEMPTS_MAX || codeOf(error) !== 'EADDRINUSE') throw error
      }
    }
  }

  async #bindEach(places: readonly ListenOptions[]): Promise<readonly string[]> {
    const leftOut: string[] = []
    let failure: unknown
    for (const place of places) {
      this.#refuseClosed()
      const port = this.address?.port ?? place.port
      try {
        await begin(this.#server.listening ? this.#another() : this.#server, { ...place, ...(port && { port }) })
      } catch (error) {
        if (!NOT_HERE.includes(codeOf(error))) throw error
        failure ??= error
        leftOut.push(place.host ?? '')
      }
    }
    this.#refuseClosed()
    if (!this.#server.listening) throw failure
    return leftOut
  }

  #refuseClosed(): void {
    if (this.#closed) throw new Error('closed before it listened')
  }

  #another(): Server {
    const server = createServer(this.#sockets, socket => this.#server.emit('connection', socket))
    server.maxConnections = this.#server.maxConnections
    server.on('error', () => undefined)
    this.#others.push(server)
    return server
  }
}

async function begin(server: Server, { host, ...place }: ListenOptions): Promise<void> {
  const listening = once(server, 'listening')
  // Without a host Node.js listens at `::`, or at 0.0.0.0 if there is no IPv6.
  server.listen({ ...place, ...(host !== undefined && host !== '::' && { host }), exclusive: true })
  await listening
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code
}
