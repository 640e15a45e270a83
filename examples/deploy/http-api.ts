// The HTTP side of service.ts: the probes, the peer's status, and a list of orders that stands for your application.
import { createServer, type Server } from 'node:http'
import { type Client, type Peer, ZooKeeperError } from 'vivarium'
import { healthHandler } from 'vivarium/http'

const CALL = { timeout: 15_000 }
const DRAIN_MS = 3000

export class HttpApi {
  readonly #server: Server
  #peer: Peer | undefined
  #zk: Client | undefined

  /** @param opening the promise of `Peer.open` itself, from which the probes learn what the peer waits for */
  constructor(port: number, host: string, opening: Promise<Peer>) {
    const probes = healthHandler(opening, { ready: () => this.#zk !== undefined, readyWhenSafeToStop: true })
    this.#server = createServer((request, response) => {
      response.once('finish', () => this.#server.listening || this.#server.closeIdleConnections())
      probes(request, response, async () => {
        const route = `${request.method} ${request.url}`
        const [status, body] = await this.#answer(route).catch(error => [503, String(error)] as const)
        response.writeHead(status, { 'content-type': 'application/json' })
        response.end(JSON.stringify(body, (_, value) => (typeof value === 'bigint' ? String(value) : value)))
      })
    }).listen(port, host)
  }

  /** Resolves when orders are taken. Waits for a majority for as long as that takes. */
  async serve(peer: Peer, signal: AbortSignal): Promise<void> {
    this.#peer = peer
    while (this.#zk === undefined) {
      try {
        this.#zk = await peer.client({ onExpiry: 'renew', timeout: DRAIN_MS, signal })
      } catch (error) {
        if (!(error instanceof ZooKeeperError && error.code === 'CONNECTION_LOSS')) throw error
      }
    }
  }

  /** Finishes the requests in flight. Then it ends the session, which releases its locks and ephemerals at once. */
  async close(): Promise<void> {
    const limit = setTimeout(() => this.#server.closeAllConnections(), DRAIN_MS)
    await new Promise(resolve => this.#server.close(resolve))
    clearTimeout(limit)
    await this.#zk?.close()
  }

  async #answer(route: string): Promise<readonly [number, unknown]> {
    if (route === 'GET /status' && this.#peer !== undefined) return [200, this.#peer.status]
    if (this.#zk === undefined) return [503, 'looking for the ensemble']
    if (route === 'GET /orders') return [200, await this.#zk.getChildren('/orders', { ...CALL, fresh: true })]
    const order = /^PUT (\/orders\/\w{1,64})$/.exec(route)?.[1]
    if (order === undefined) return [404, 'no such route']
    return [200, await this.#zk.create(order, undefined, { ...CALL, parents: true })]
  }
}
