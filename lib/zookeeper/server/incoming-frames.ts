/**
 * Splits the bytes from one client into frames, and passes them to the connection one by one.
 *
 * - While the connection is blocked, the socket is paused and the frame timeout does not run.
 * - Invalid input closes the connection.
 * - The announced length of an incomplete frame counts towards the limits of the port.
 */
import type { Socket } from 'node:net'
import { hasCode } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import { FrameDecoder } from '../../platform/transport/frame.js'
import type { ConnectionPorts, Origin } from './connection-dependencies.js'
import { FIRST_FRAME_BYTES_MAX, type Refusal } from './limits/client-port-limits.js'
import type { Waiting } from './limits/shared-limits.js'
import { Greeting, TLS_HANDSHAKE } from './preamble.js'

export interface FrameTaker extends Waiting {
  readonly isEnding: boolean
  readonly origin: Pick<Origin, 'place'>
  readonly session: SessionId | undefined
  /** True while no frame can be accepted. `resume` is called when that changes. */
  isBlocked(): boolean
  take(frame: Uint8Array): void
  giveUp(passed?: Refusal): void
  /** Sends this text and closes the connection. */
  end(text: string): void
}

/** Separate messages have separate rate limits, so a frequent probe does not hide malformed client requests. */
const NO_CLIENT = 'a connection does not begin like one of a ZooKeeper client: it is closed'
const TLS_CLIENT = 'a client speaks TLS at a port without it: its connection is closed'
const UNREADABLE = 'a request is too long or cannot be read: the connection of its client is closed'

export class IncomingFrames {
  readonly #socket: Socket
  readonly #ports: ConnectionPorts
  readonly #taker: FrameTaker
  readonly #decoder: FrameDecoder
  /** Defined until the first frame begins. */
  #greeting: Greeting | undefined
  /** When the incomplete frame began. */
  #since: number | undefined
  /** The client has half-closed the connection. Earlier frames may still be buffered. */
  #hasEnded = false
  #isOver = false

  constructor(socket: Socket, ports: ConnectionPorts, taker: FrameTaker) {
    this.#socket = socket
    this.#ports = ports
    this.#taker = taker
    this.#greeting = new Greeting(socket, ports, text => taker.end(text))
    const { frameBytesMax } = ports.limits
    const option = 'clientPort.frameBytesMax, in zoo.cfg jute.maxbuffer'
    this.#decoder = new FrameDecoder({ firstFrameBytesMax: FIRST_FRAME_BYTES_MAX, frameBytesMax, option })
    socket.on('data', chunk => this.#receive(chunk as Buffer))
    socket.on('end', () => this.#end())
  }

  /** All frames were consumed, and no more will arrive. */
  get isOver(): boolean {
    return this.#isOver
  }

  /** Lifts the size limit of the first frame, after the connect request. */
  established(): void {
    this.#decoder.established()
  }

  isLate(now: number): boolean {
    return this.#since !== undefined && now - this.#since > this.#ports.limits.frameTimeoutMs
  }

  goOn(): void {
    if (!this.#taker.isEnding && this.#socket.isPaused()) this.#read()
  }

  #receive(chunk: Buffer): void {
    if (this.#taker.isEnding) return
    const bytes = this.#greeting === undefined ? chunk : this.#greeting.hear(chunk)
    if (bytes === undefined) return
    if (this.#greeting !== undefined && bytes[0] === TLS_HANDSHAKE) {
      this.#ports.warn(TLS_CLIENT, { client: this.#taker.origin.place })
      return this.#taker.giveUp()
    }
    this.#greeting = undefined
    this.#decoder.push(bytes)
    this.#read()
  }

  #end(): void {
    this.#hasEnded = true
    if (this.#taker.isEnding || this.#greeting?.isWord) return
    if (this.#greeting !== undefined) return this.#taker.giveUp()
    this.#read()
    this.#taker.goOn()
  }

  #read(): void {
    const taker = this.#taker
    const { completed } = this.#decoder
    try {
      while (!taker.isBlocked()) {
        const frame = this.#decoder.next()
        if (frame === undefined) break
        taker.take(frame)
      }
    } catch (error) {
      if (!hasCode(error, 'PROTOCOL_ERROR')) throw error
      const { origin, session } = taker
      this.#ports.warn(session === undefined ? NO_CLIENT : UNREADABLE, {
        client: origin.place,
        session,
        reason: (error as Error).message,
      })
      return taker.giveUp()
    }
    if (taker.isEnding) return
    const { partialBytes, midFrame } = this.#decoder
    const { shared, clock } = this.#ports
    if (!shared.admits(partialBytes)) return taker.giveUp('largeRequestBytesMax')
    shared.partial(taker, partialBytes)
    const blocked = taker.isBlocked()
    this.#isOver = this.#hasEnded && !blocked
    if (blocked) this.#socket.pause()
    else this.#socket.resume()
    if (blocked || !midFrame) this.#since = undefined
    else if (this.#since === undefined || this.#decoder.completed !== completed) this.#since = clock.now()
  }
}
