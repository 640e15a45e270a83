/**
 * Admits clients at the peer port of a member with a store. The transport has authenticated them.
 * - A client of another ensemble is refused before it sends credentials or a session.
 * - A member that stops asks its clients to move, and answers their requests in flight first.
 * - The server of ZooKeeper's protocol is created for the first client. If that fails, the next client tries again.
 */
import { reasonIn } from '../../model/errors.ts'
import type { HealthCode } from '../../model/health-causes.ts'
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import { encodeRefusal, type Refusal } from '../../platform/transport/handshake.ts'
import type { Connection, ConnectionHandlers } from '../../platform/transport/transport.ts'
import { encodeTunnelHello, isTunnelHello } from '../../platform/transport/tunnel.ts'
import { waitFor } from '../../platform/waits.ts'
import type { Endpoint } from '../contracts/fleet-host.ts'
import { type ResolvedClientPort, resolveClientPort } from '../options/client-port-options.ts'
import type { PeerHost } from '../peer-host.ts'

export interface TunnelServer {
  accept(connection: Connection): ConnectionHandlers
  close(): Promise<void>
}

/** Half of what the TCP transport accepts, so that clients cannot keep members out. */
const TUNNELS_MAX = 5000
/** A frozen client delays a stop by this time at most. */
const MOVE_MS = 1000

/** Many clients may share an address, and all clients of a member that stops come at once. */
export function tunnelPortOptions(own: ResolvedClientPort | undefined): ResolvedClientPort {
  return {
    ...(own ?? resolveClientPort({ port: 0 }, [], false)!),
    tls: undefined,
    fourLetterWords: ['srvr'],
    connectionsMax: TUNNELS_MAX,
    connectionsPerAddressMax: 0,
    connectionsPerSecondMax: 0,
    connectionsPerSecondPerAddressMax: 0,
    sessionlessMax: 0,
  }
}

export class Tunnels implements Endpoint {
  readonly closesLast = true
  readonly #host: PeerHost
  readonly #load: () => Promise<TunnelServer>
  readonly #served = new Map<Connection, ConnectionHandlers>()
  #server: Promise<TunnelServer> | undefined
  #isStopping = false
  #moved: Promise<void> | undefined
  #allMoved: (() => void) | undefined

  constructor(host: PeerHost, load: () => Promise<TunnelServer>) {
    this.#host = host
    this.#load = load
  }

  async open(): Promise<void> {
    this.#host.links.answerTunnels((connection, hello) => this.#accept(connection, Uint8Array.from(hello)))
  }

  drain(limitMs: number): Promise<void> | undefined {
    this.#isStopping = true
    if (this.#served.size === 0) return undefined
    this.#moved ??= waitFor<void>(
      this.#host.options.clock,
      { ms: Math.min(limitMs, MOVE_MS) },
      () => undefined,
      resolve => {
        this.#allMoved = resolve
        for (const connection of this.#served.keys()) connection.send([new Uint8Array()])
        return undefined
      },
    )
    return this.#moved
  }

  async close(): Promise<void> {
    this.#isStopping = true
    this.#allMoved?.()
    // The clients have got the error of a server that did not load.
    await this.#server?.then(
      server => server.close(),
      () => undefined,
    )
  }

  #accept(connection: Connection, hello: Uint8Array): ConnectionHandlers {
    let isClosed = false
    const refuse = (refusal: Refusal, health?: HealthCode): void => {
      connection.send([encodeRefusal(refusal)])
      if (health !== undefined) connection.send([new TextEncoder().encode(health)])
      connection.close()
    }
    const admit = (server: TunnelServer): void => {
      if (isClosed) return
      const id = bootstrapIdOf(this.#host.core.status.appliedList)
      if (!isTunnelHello(hello, id))
        return refuse({ code: 'ENSEMBLE_MISMATCH', reason: 'it belongs to another fleet than the store names' })
      if (this.#isStopping) return refuse({ code: 'CLOSED', reason: 'it is stopping' })
      // Without its store, a member could not record the session.
      if (this.#host.store === undefined) return refuse({ code: 'CLOSED', reason: 'it is starting' })
      // ZooKeeper's protocol could only close the connection, and the client may well be able to read the store.
      const noLease = this.#host.core.status.readOnly ? undefined : this.#host.store.missingLease.cause
      if (noLease !== undefined) {
        const { code, message } = noLease
        return refuse({ code: 'CLOSED', reason: `it does not serve (${code}): ${message}` }, code)
      }
      connection.send([encodeTunnelHello(id)])
      this.#served.set(connection, server.accept(connection))
    }
    this.#server ??= this.#load()
    this.#server.then(admit, error => {
      this.#server = undefined
      refuse({ code: 'CLOSED', reason: `it cannot serve clients: ${reasonIn(error)}` })
    })
    return {
      frame: bytes => {
        const served = this.#served.get(connection)
        if (served === undefined) connection.destroy()
        else served.frame(bytes)
      },
      drained: () => this.#served.get(connection)?.drained(),
      closed: error => {
        isClosed = true
        this.#served.get(connection)?.closed(error)
        this.#served.delete(connection)
        if (this.#served.size === 0) this.#allMoved?.()
      },
    }
  }
}
