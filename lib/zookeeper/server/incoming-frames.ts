/**
 * Splits the bytes from one client into frames, and passes them to the connection one by one.
 *
 * - While the connection is blocked, the socket is paused and the frame timeout does not run.
 * - Invalid input closes the connection.
 * - The announced length of an incomplete frame counts towards the limits of the port.
 */
import type { Socket } from 'node:net'
import { hasCode } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import { FrameDecoder } from '../../platform/transport/frame.ts'
import type { ConnectionDependencies, Origin } from './connection-dependencies.ts'
import { FIRST_FRAME_BYTES_MAX, type Refusal } from './limits/client-port-limits.ts'
import type { LimitedConnection } from './limits/shared-limits.ts'

export interface FrameConsumer extends LimitedConnection {
  readonly isEnding: boolean
  readonly origin: Pick<Origin, 'remote'>
  readonly session: SessionId | undefined
  /** True while no frame can be accepted. `resume` is called when that changes. */
  isBlocked(): boolean
  take(frame: Uint8Array): void
  abort(exceeded?: Refusal): void
  /** Sends this text and closes the connection. */
  end(text: string): void
}

/** Separate messages have separate rate limits, so a frequent probe does not hide malformed client requests. */
const NO_CLIENT = 'a connection does not begin like one of a ZooKeeper client: it is closed'
const TLS_CLIENT = 'a client sent TLS to a plaintext port: its connection is closed'
const UNREADABLE = 'a request is too long or cannot be read: the connection of its client is closed'

export class IncomingFrames {
  readonly #socket: Socket
  readonly #deps: ConnectionDependencies
  readonly #consumer: FrameConsumer
  readonly #decoder: FrameDecoder
  /** Defined until the first frame begins. */
  #preamble: Preamble | undefined
  /** When the incomplete frame began. */
  #since: number | undefined
  /** The client has half-closed the connection. Earlier frames may still be buffered. */
  #hasEnded = false
  #isOver = false

  constructor(socket: Socket, deps: ConnectionDependencies, consumer: FrameConsumer) {
    this.#socket = socket
    this.#deps = deps
    this.#consumer = consumer
    this.#preamble = new Preamble(socket, deps, text => consumer.end(text))
    const { frameBytesMax } = deps.limits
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
    return this.#since !== undefined && now - this.#since > this.#deps.limits.frameTimeoutMs
  }

  resume(): void {
    if (!this.#consumer.isEnding && this.#socket.isPaused()) this.#read()
  }

  #receive(chunk: Buffer): void {
    if (this.#consumer.isEnding) return
    const bytes = this.#preamble === undefined ? chunk : this.#preamble.push(chunk)
    if (bytes === undefined) return
    if (this.#preamble !== undefined && bytes[0] === TLS_HANDSHAKE) {
      this.#deps.warn(TLS_CLIENT, { client: this.#consumer.origin.remote })
      return this.#consumer.abort()
    }
    this.#preamble = undefined
    this.#decoder.push(bytes)
    this.#read()
  }

  #end(): void {
    this.#hasEnded = true
    if (this.#consumer.isEnding || this.#preamble?.isWord) return
    if (this.#preamble !== undefined) return this.#consumer.abort()
    this.#read()
    this.#consumer.resume()
  }

  #read(): void {
    const consumer = this.#consumer
    const { completed } = this.#decoder
    try {
      while (!consumer.isBlocked()) {
        const frame = this.#decoder.next()
        if (frame === undefined) break
        consumer.take(frame)
      }
    } catch (error) {
      if (!hasCode(error, 'PROTOCOL_ERROR')) throw error
      const { origin, session } = consumer
      this.#deps.warn(session === undefined ? NO_CLIENT : UNREADABLE, {
        client: origin.remote,
        session,
        reason: (error as Error).message,
      })
      return consumer.abort()
    }
    if (consumer.isEnding) return
    const { partialBytes, midFrame } = this.#decoder
    const { shared, clock } = this.#deps
    if (!shared.admits(partialBytes)) return consumer.abort('largeRequestBytesMax')
    shared.partial(consumer, partialBytes)
    const blocked = consumer.isBlocked()
    this.#isOver = this.#hasEnded && !blocked
    if (blocked) this.#socket.pause()
    else this.#socket.resume()
    if (blocked || !midFrame) this.#since = undefined
    else if (this.#since === undefined || this.#decoder.completed !== completed) this.#since = clock.now()
  }
}

/** The first byte of a TLS connection. */
export const TLS_HANDSHAKE = 0x16

/**
 * Detects whether a connection begins with a frame or with a four-letter word, which is then its only message.
 *
 * - Only the few bytes that may still become a four-letter word are buffered.
 * - The limits for sessionless connections bound the duration and the number of such connections.
 */
class Preamble {
  readonly #socket: Socket
  readonly #deps: Pick<ConnectionDependencies, 'word' | 'traffic'>
  readonly #end: (text: string) => void
  #received: Buffer = Buffer.alloc(0)
  /** A four-letter word was received. Its response ends the connection. */
  isWord = false

  constructor(socket: Socket, deps: Pick<ConnectionDependencies, 'word' | 'traffic'>, end: (text: string) => void) {
    this.#socket = socket
    this.#deps = deps
    this.#end = end
  }

  /** The bytes that belong to frames. Undefined if the first bytes are a word, or may still become one. */
  push(chunk: Buffer): Buffer | undefined {
    this.#received = Buffer.concat([this.#received, chunk])
    const { word, traffic } = this.#deps
    const answer = word(this.#received)
    if (answer === undefined) return this.#received
    if (answer === 'unfinished') return undefined
    this.isWord = true
    // Stop reading: the response may take time, and later bytes must not interfere.
    this.#socket.pause()
    void answer.then(text => {
      this.#end(text)
      traffic.sent += 1
    })
    return undefined
  }
}
