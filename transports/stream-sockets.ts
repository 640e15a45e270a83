/**
 * All sockets of one stream transport: its listener, its dials in progress and its links.
 *
 * - At most 100 accepted connections may be without a first frame. This limits a connection flood.
 * - Every dial settles.
 * - After `close` has resolved, no socket, listener or timer is left.
 */
import type { ListenOptions, Server, ServerOpts, Socket } from 'node:net'
import { ZooKeeperError } from '../lib/model/errors.ts'
import { clearTimeout, setTimeout } from '../lib/platform/timers.ts'
import { Listener } from '../lib/platform/transport/listener.ts'
import { dialAborted, transportClosed, transportError, wrapError } from '../lib/platform/transport/transport-errors.ts'
import { StreamLink, type StreamLinkOptions } from './stream-link.ts'

const UNIDENTIFIED_MAX = 100
const CONNECTIONS_MAX = 10_000
/** How long `close` waits for the other sides before it destroys the links. */
const CLOSE_MS = 1_000

export interface Listening {
  readonly server: Server
  /** The event that hands out sockets that are ready for frames. */
  readonly event: 'connection' | 'secureConnection'
  /** One entry for each address. */
  readonly at: readonly ListenOptions[]
  /** The options with which `server` makes its sockets. */
  readonly sockets?: ServerOpts
  /** The listening address, for errors. */
  readonly address: string
  /**
   * The proven names of an accepted socket. Undefined refuses the socket, and `identify` ends it.
   * Without `identify` no name is proven and no socket refused.
   * @param raw the socket underneath, which 'connection' handed out
   */
  identify?(socket: Socket, raw: Socket | undefined): readonly string[] | undefined
}

interface Dialing {
  readonly address: string
  readonly event: 'connect' | 'secureConnect'
  readonly signal: AbortSignal
  open(): Socket
  /** The proven names of the dialled side. To refuse it, `identify` throws and ends the socket. */
  identify?(socket: Socket): readonly string[]
}

/** For transports that send frames of their own first, or add bytes to the owners' frames. */
type Framing = Pick<StreamLinkOptions, 'greetingFrames' | 'overheadBytes'>

export class StreamSockets {
  readonly #framing: Framing
  #listener: Listener | undefined
  #closing: Promise<void> | undefined
  #accepted = 0
  readonly #links = new Set<StreamLink>()
  readonly #dials = new Set<(error: Error) => void>()
  /** Accepted sockets that have not yet sent a frame to the owner. */
  readonly #unidentified = new Map<string, Socket>()

  constructor(framing: Framing = {}) {
    this.#framing = framing
  }

  /** Reserves the only listener at once, so a second `listen` is refused even while the first is in progress. */
  reserve(): void {
    if (this.#closing !== undefined) throw transportClosed()
    if (this.#listens) throw new ZooKeeperError('BAD_OPTIONS', 'this transport listens already')
    this.#listens = true
  }
  #listens = false

  /** Frees the listener after a failed attempt. */
  release(): void {
    this.#listens = false
  }

  get closed(): boolean {
    return this.#closing !== undefined
  }

  async listen(listening: Listening, accept: (link: StreamLink) => void): Promise<void> {
    const { server, event, at, address } = listening
    if (this.closed) throw transportClosed()
    const listener = new Listener(server, listening.sockets)
    this.#listener = listener
    server.maxConnections = CONNECTIONS_MAX
    // On the raw socket, so that an unfinished TLS handshake counts too.
    server.prependListener('connection', (socket: Socket) => this.#track(socket))
    server.on(event, (socket: Socket) => {
      if (socket.destroyed || this.closed) {
        socket.destroy()
        return
      }
      const identity = listening.identify?.(socket, this.#unidentified.get(remoteOf(socket) ?? ''))
      if (listening.identify !== undefined && identity === undefined) return
      accept(this.#adopt(socket, remoteOf(socket) ?? `${address}#${++this.#accepted}`, identity))
    })
    try {
      await listener.listen(`cannot listen at ${address}`, at)
    } catch (error) {
      if (this.closed) throw transportClosed(error)
      throw error
    }
  }

  dial(dialing: Dialing): Promise<StreamLink> {
    const { address, event, signal } = dialing
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(dialAborted(address))
      if (this.closed) return reject(transportClosed())
      const socket = dialing.open()
      const settle = () => {
        this.#dials.delete(fail)
        signal.removeEventListener('abort', onAbort)
        socket.off('error', onError)
        socket.off('close', onClose)
        socket.off(event, onReady)
      }
      const refuse = (error: unknown) => {
        settle()
        socket.on('error', () => undefined) // an error after the dial has settled is ignored
        reject(error)
      }
      const fail = (error: Error) => {
        refuse(error)
        socket.destroy()
      }
      const onAbort = () => fail(dialAborted(address))
      const onError = (cause: Error) => fail(wrapError('TRANSPORT_FAILED', `cannot reach ${address}`, cause))
      const onClose = () => fail(transportError('TRANSPORT_FAILED', `cannot reach ${address}: it closed at once`))
      const onReady = () => {
        let identity: readonly string[] | undefined
        try {
          identity = dialing.identify?.(socket)
        } catch (error) {
          return refuse(error)
        }
        settle()
        resolve(this.#adopt(socket, remoteOf(socket) ?? address, identity))
      }
      this.#dials.add(fail)
      signal.addEventListener('abort', onAbort)
      socket.on('error', onError)
      socket.on('close', onClose)
      socket.on(event, onReady)
    })
  }

  /** Idempotent. Every call returns the same promise. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    const unbound = this.#listener?.close()
    for (const fail of [...this.#dials]) fail(transportClosed())
    for (const socket of this.#unidentified.values()) socket.destroy()
    for (const link of this.#links) link.close()
    const cut = setTimeout(() => {
      for (const link of this.#links) link.destroy()
    }, CLOSE_MS)
    await Promise.all([unbound, this.#allClosed()])
    clearTimeout(cut)
  }

  #allClosed(): Promise<void> {
    return new Promise(resolve => {
      this.#onEmpty = resolve
      if (this.#links.size === 0) resolve()
    })
  }
  #onEmpty: (() => void) | undefined

  #track(socket: Socket): void {
    if (this.#unidentified.size >= UNIDENTIFIED_MAX) {
      socket.destroy()
      return
    }
    const key = remoteOf(socket) ?? `${++this.#unidentifiedCount}`
    this.#unidentified.set(key, socket)
    this.#keys.set(socket, key)
    socket.once('close', () => this.#unidentified.delete(key))
  }
  #unidentifiedCount = 0
  readonly #keys = new WeakMap<Socket, string>()

  #adopt(socket: Socket, remote: string, identity: readonly string[] | undefined): StreamLink {
    const key = this.#keys.get(socket) ?? remote
    const link = new StreamLink(socket, {
      ...this.#framing,
      remote,
      identity,
      onFirstFrame: () => this.#unidentified.delete(key),
      onClosed: closed => {
        this.#unidentified.delete(key)
        this.#links.delete(closed)
        if (this.#links.size === 0) this.#onEmpty?.()
      },
    })
    this.#links.add(link)
    return link
  }
}

function remoteOf(socket: Socket): string | undefined {
  const { remoteAddress, remotePort } = socket
  if (remoteAddress === undefined || remotePort === undefined) return undefined
  // The IPv4 address of an IPv4 peer, also if the socket listens for IPv6 too.
  const host = remoteAddress.replace(/^::ffff:/, '')
  return host.includes(':') ? `[${host}]:${remotePort}` : `${host}:${remotePort}`
}
