/**
 * Lets the HTTP servers of this process close without losing a request on a keep-alive connection.
 * `server.close()` alone serves a busy connection for ever, and resets an idle one whose next request is in transit.
 * - Nothing changes until stopping begins, and then only for a server that the application closes.
 * - Its responses say `Connection: close`. Its other connections close when it has had no request for a moment.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server, ServerResponse } from 'node:http'
import { clearTimeout, setImmediate, setTimeout } from '../timers.ts'

const REQUEST_START = 'http.server.request.start'
/** Longer than the round trip to a proxy, so a request that follows the last response still arrives. */
const IDLE_MS = 250

export class HttpDrain {
  readonly #servers = new Map<Server, WatchedServer>()
  #isWatching = false
  #hasBegun = false

  /** The open servers that have had a request since `watch`. */
  get servers(): Server[] {
    return [...this.#servers.keys()]
  }

  /** Whether a request runs. */
  get isBusy(): boolean {
    return [...this.#servers.values()].some(({ responses }) => responses.length > 0)
  }

  /** Resolves when the servers that the application closes in this turn of the event loop run no request. */
  async drained(): Promise<void> {
    for (;;) {
      await new Promise<void>(resolve => setImmediate(resolve))
      const running = [...this.#servers].flatMap(([server, { responses }]) => (server.listening ? [] : responses))
      if (running.length === 0) return
      await Promise.all(running.map(response => new Promise(resolve => response.once('close', resolve))))
    }
  }

  watch(): void {
    if (!this.#isWatching) subscribe(REQUEST_START, this.#onRequest)
    this.#isWatching = true
  }

  begin(): void {
    this.#hasBegun = true
    for (const watched of this.#servers.values()) watched.expectClose()
  }

  /** A server that is draining finishes that. */
  end(): void {
    if (this.#isWatching) unsubscribe(REQUEST_START, this.#onRequest)
    this.#isWatching = false
    for (const watched of this.#servers.values()) watched.release()
  }

  readonly #onRequest = (message: unknown): void => {
    const { server, response } = message as { readonly server: Server; readonly response: ServerResponse }
    let watched = this.#servers.get(server)
    if (watched === undefined) {
      // An HTTP/2 server that also speaks HTTP/1 may lack the method.
      if (typeof server.closeIdleConnections !== 'function') return
      watched = new WatchedServer(server, () => this.#servers.delete(server))
      this.#servers.set(server, watched)
      if (this.#hasBegun) watched.expectClose()
    }
    watched.add(response)
  }
}

class WatchedServer {
  readonly #server: Server
  readonly #forget: () => void
  /** By connection, because a pipelined response has no event when its connection breaks. */
  readonly #responses = new Map<unknown, ServerResponse>()
  #isDraining = false
  #isReleased = false
  #timer: NodeJS.Timeout | undefined

  constructor(server: Server, forget: () => void) {
    this.#server = server
    this.#forget = forget
    server.once('close', this.#restore)
  }

  get responses(): ServerResponse[] {
    return [...this.#responses.values()]
  }

  add(response: ServerResponse): void {
    const { socket } = response.req
    if (this.#isDraining) askToClose(response)
    if (this.#responses.has(socket)) return
    this.#responses.set(socket, response)
    response.once('close', () => {
      this.#responses.delete(socket)
      if (this.#isDraining) this.#closeIdleLater()
    })
  }

  /** `server.close()` calls `closeIdleConnections`, and Node.js has no other hook before it resets them. */
  expectClose(): void {
    // Another `Shutdown` of this process may have been first.
    if (!Object.hasOwn(this.#server, 'closeIdleConnections')) this.#server.closeIdleConnections = this.#drain
    if (!this.#server.listening) this.#drain()
  }

  release(): void {
    this.#isReleased = true
    if (!this.#isDraining) this.#restore()
  }

  readonly #drain = (): void => {
    if (!this.#isDraining) for (const response of this.#responses.values()) askToClose(response)
    this.#isDraining = true
    this.#closeIdleLater()
  }

  #closeIdleLater(): void {
    clearTimeout(this.#timer)
    const closeIdle = (): void => {
      // Node.js would also cut off a response that has ended and is still being sent.
      if (this.#responses.size > 0) return
      Object.getPrototypeOf(this.#server).closeIdleConnections.call(this.#server)
      if (this.#isReleased) this.#restore()
    }
    // After a stall, first read the requests that have arrived.
    this.#timer = setTimeout(() => setImmediate(closeIdle), IDLE_MS).unref()
  }

  readonly #restore = (): void => {
    const server = this.#server
    this.#isDraining = false
    clearTimeout(this.#timer)
    server.off('close', this.#restore)
    if (server.closeIdleConnections === this.#drain) Reflect.deleteProperty(server, 'closeIdleConnections')
    this.#forget()
  }
}

function askToClose(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader('Connection', 'close')
}
