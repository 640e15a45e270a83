/**
 * A connection over a byte stream: a TCP, TLS or local socket. tcp/ and ipc/ differ only in how they get the socket.
 *
 * - All frames of an event-loop turn are sent in one write. Back-pressure works in both directions.
 * - `closed` is called exactly once, after the last frame, and never from within a call of the owner.
 * - After `close` or `destroy` no frame is delivered.
 * - An incomplete frame that gains less than 16 KiB in 10 s (slowloris) ends the connection.
 */
import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { invariant } from '../lib/model/invariant.ts'
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from '../lib/platform/timers.ts'
import { FrameDecoder } from '../lib/platform/transport/frame.ts'
import {
  type Connection,
  type ConnectionHandlers,
  FIRST_FRAME_BYTES_MAX,
  FRAME_BYTES_MAX,
  FRAME_GAIN_BYTES_MIN,
  FRAME_MS,
  SEND_BYTES_MAX,
} from '../lib/platform/transport/transport.ts'
import { transportError, withHealthCode, wrapError } from '../lib/platform/transport/transport-errors.ts'
import { WriteBatch } from './write-batch.ts'

/** The high-water mark: above it `send` returns false. At or below it `drained` is called. */
const HIGH_WATER_BYTES = 1024 * 1024
const SHORT_WRITE_BYTES = 4096
/** How long `close` waits for the other side to receive the rest. */
const LINGER_MS = 5_000
/** A frozen member or a broken network causes these errors, although their codes are those of a refusal. */
const SILENT = { health: 'member-silent' } as const

/** Options of a `StreamLink`. */
export interface StreamLinkOptions {
  readonly remote: string
  /** The names that the other side has proven by TLS. See `Connection.identity`. */
  readonly identity?: readonly string[] | undefined
  /** The time in which a frame must end, or gain 16 KiB. @default 10000 */
  readonly frameMs?: number | undefined
  /** How many initial frames of the unidentified other side are limited to FIRST_FRAME_BYTES_MAX. @default 1 */
  readonly greetingFrames?: number | undefined
  /** Bytes that an owner may add to each frame, above the limits. @default 0 */
  readonly overheadBytes?: number | undefined
  /** Called when the socket has closed, so that the transport can forget this link. */
  onClosed(link: StreamLink): void
  /** Called when the last of the `greetingFrames` has arrived. */
  readonly onFirstFrame?: (() => void) | undefined
}

/** A `Connection` over any byte stream, for a transport of your own. */
export class StreamLink implements Connection {
  readonly remote: string
  readonly identity: readonly string[] | undefined
  #socket: Duplex
  /** Another protocol has the socket, and has not yet handed back its own. */
  #upgrading = false
  readonly #options: StreamLinkOptions
  readonly #decoder: FrameDecoder
  readonly #greetingFrames: number
  readonly #overheadBytes: number
  #handlers: ConnectionHandlers | undefined

  // Receiving
  #paused = false
  #delivering = false
  #resuming: NodeJS.Immediate | undefined
  #frameTimer: NodeJS.Timeout | undefined
  /** Whether this side has paused since the timer was set. If so, the delay is not the other side's fault. */
  #pausedWithin = false
  #receivedBytes = 0

  // Sending
  readonly #batch = new WriteBatch()
  #flushing: NodeJS.Immediate | undefined
  #awaitsDrain = false
  #sentFirst = false

  // Ending
  #ending = false
  #failed = false
  #linger: NodeJS.Timeout | undefined
  #error: Error | undefined
  #socketClosed = false
  #closeReported = false

  constructor(socket: Duplex, options: StreamLinkOptions) {
    this.#socket = socket
    this.#options = options
    this.remote = options.remote
    this.identity = options.identity
    const { greetingFrames = 1, overheadBytes = 0 } = options
    this.#greetingFrames = greetingFrames
    this.#overheadBytes = overheadBytes
    this.#decoder = new FrameDecoder({
      firstFrameBytesMax: FIRST_FRAME_BYTES_MAX + overheadBytes,
      frameBytesMax: FRAME_BYTES_MAX + overheadBytes,
    })
    this.#watch(socket)
  }

  #watch(socket: Duplex): void {
    socket.on('error', error => {
      this.#error ??= wrapError('TRANSPORT_FAILED', `connection with ${this.remote}`, error)
      socket.destroy() // a TLS socket stays open after a record that is not authentic
    })
    // Prevents half-open connections. Some streams, such as the sockets of an HTTP server, do not end by themselves.
    socket.once('end', () => socket.end())
    socket.once('close', this.#onSocketClosed)
  }

  /** True over TLS. Undefined otherwise, because another stream may encrypt too. */
  get encrypted(): true | undefined {
    return (this.#socket as Partial<TLSSocket>).encrypted
  }

  /**
   * Lets a protocol such as TLS take over the socket, after the frames that were sent. Call it while a frame is being
   * delivered, and send nothing until `continueOn`. Bytes behind that frame end the link with PROTOCOL_ERROR: they
   * would pass for bytes of the new protocol.
   */
  upgrade(begin: (socket: Duplex, continueOn: (upgraded: Duplex) => void) => void): void {
    if (this.#nextFrame() !== undefined || this.#decoder.midFrame)
      this.#fail(transportError('PROTOCOL_ERROR', `${this.remote} sent more before the connection was secured`))
    if (this.#ending || this.#socket.destroyed) return
    this.#flush()
    this.#upgrading = true
    const raw = this.#socket.off('data', this.#onData)
    begin(raw, upgraded => {
      if (raw.destroyed) return void upgraded.on('error', () => undefined).destroy()
      this.#upgrading = false
      raw.off('close', this.#onSocketClosed)
      this.#socket = upgraded
      this.#watch(upgraded)
      upgraded.on('data', this.#onData)
    })
  }

  start(handlers: ConnectionHandlers): void {
    invariant(this.#handlers === undefined, 'a connection is started once')
    this.#handlers = handlers
    if (this.#socketClosed) setImmediate(this.#reportClosed)
    else this.#socket.on('data', this.#onData)
  }

  // --- sending

  get bufferedBytes(): number {
    return this.#batch.bytes + this.#socket.writableLength
  }

  send(parts: readonly Uint8Array[]): boolean {
    if (this.#ending || this.#socketClosed) return true
    let length = 0
    for (let i = 0; i < parts.length; i++) length += parts[i]!.length
    invariant(length <= FRAME_BYTES_MAX + this.#overheadBytes, 'a frame is within FRAME_BYTES_MAX')
    if (!this.#sentFirst) {
      invariant(
        length <= FIRST_FRAME_BYTES_MAX + this.#overheadBytes,
        'the first frame is within FIRST_FRAME_BYTES_MAX',
      )
      this.#sentFirst = true
    }
    this.#batch.add(parts, length)
    this.#flushing ??= setImmediate(this.#flush)
    const buffered = this.bufferedBytes
    if (buffered <= HIGH_WATER_BYTES) return true
    if (buffered > SEND_BYTES_MAX) {
      this.#fail(
        transportError('OVERLOADED', `${this.remote} does not read: ${buffered} bytes wait to be sent`, SILENT),
      )
      return false
    }
    this.#awaitsDrain = true
    return false
  }

  readonly #flush = (): void => {
    clearImmediate(this.#flushing)
    this.#flushing = undefined
    const slices = this.#batch.take()
    const last = slices.length - 1
    const socket = this.#socket
    if (last < 0 || !socket.writable) return // nothing to send, or the other side has ended
    if (last > 0) socket.cork()
    for (let i = 0; i < last; i++) socket.write(slices[i]!)
    // A callback costs a `nextTick`. A short write to an empty socket frees too little room to need one.
    const isShort = !this.#awaitsDrain && socket.writableLength + slices[last]!.length < SHORT_WRITE_BYTES
    socket.write(slices[last]!, isShort ? undefined : this.#onWritten)
    if (last > 0) socket.uncork()
    // A socket has copied the bytes that it has written. Another stream may still refer to them.
    if (socket instanceof Socket && socket.writableLength === 0) this.#batch.reuse()
  }

  /** Only checks for room. Errors arrive by 'error' and 'close' too. */
  readonly #onWritten = (): void => {
    if (!this.#awaitsDrain || this.#ending || this.#socketClosed || this.bufferedBytes > HIGH_WATER_BYTES) return
    this.#awaitsDrain = false
    this.#handlers?.drained()
  }

  // --- receiving

  pause(): void {
    if (this.#paused) return
    this.#paused = true
    this.#pausedWithin = true
    this.#socket.pause()
  }

  resume(): void {
    if (!this.#paused) return
    this.#paused = false
    if (this.#delivering) return
    // Deferred, because a caller does not expect frames from within its own call.
    this.#resuming ??= setImmediate(() => {
      this.#resuming = undefined
      this.#deliver()
    })
  }

  readonly #onData = (chunk: Uint8Array): void => {
    if (this.#ending) return
    this.#receivedBytes += chunk.length
    this.#decoder.push(chunk)
    this.#deliver()
    if (this.#decoder.midFrame && !this.#paused && !this.#ending) this.#handlers?.receiving?.(chunk.length)
  }

  #deliver(): void {
    const handlers = this.#handlers
    if (handlers === undefined || this.#delivering) return
    const decoder = this.#decoder
    this.#delivering = true
    try {
      while (!this.#paused && !this.#ending) {
        const frame = this.#nextFrame()
        if (frame === undefined) break
        if (decoder.completed === this.#greetingFrames) {
          decoder.established()
          this.#options.onFirstFrame?.()
        }
        handlers.frame(frame)
      }
    } finally {
      this.#delivering = false
    }
    if (this.#paused || this.#ending || this.#upgrading) return
    if (this.#socketClosed) this.#reportClosed()
    else {
      if (decoder.midFrame) this.#watchFrame()
      if (this.#socket.isPaused()) this.#socket.resume()
    }
  }

  #nextFrame(): Uint8Array | undefined {
    try {
      return this.#decoder.next()
    } catch (error) {
      this.#fail(withHealthCode(error as Error, 'link-refused'))
      return undefined
    }
  }

  /** At most one timer runs, and none while frames arrive whole. */
  #watchFrame(): void {
    if (this.#frameTimer !== undefined) return
    const begun = this.#decoder.completed
    const dueBytes = this.#receivedBytes + FRAME_GAIN_BYTES_MIN
    this.#pausedWithin = this.#paused
    this.#frameTimer = setTimeout(() => {
      this.#frameTimer = undefined
      if (this.#ending || this.#socketClosed || !this.#decoder.midFrame) return
      if (this.#pausedWithin || this.#decoder.completed !== begun || this.#receivedBytes >= dueBytes) this.#watchFrame()
      else this.#fail(transportError('PROTOCOL_ERROR', `a frame of ${this.remote} stays incomplete`, SILENT))
    }, this.#options.frameMs ?? FRAME_MS)
    this.#frameTimer.unref()
  }

  // --- ending

  close(): void {
    if (this.#ending) return
    if (this.#upgrading) return this.destroy()
    this.#ending = true
    if (this.#socketClosed) {
      setImmediate(this.#reportClosed)
      return
    }
    this.#flush()
    this.#socket.end()
    // Keep reading until the other side ends. Closing a socket with unread bytes resets the connection, and sent frames
    // may be lost.
    this.#socket.resume()
    this.#linger = setTimeout(() => this.#socket.destroy(), LINGER_MS)
    this.#linger.unref()
  }

  destroy(): void {
    if (!this.#ending && this.#socketClosed) setImmediate(this.#reportClosed)
    this.#ending = true
    clearImmediate(this.#flushing)
    this.#flushing = undefined
    this.#batch.take()
    this.#socket.destroy()
  }

  /** Ends the connection because of an error. */
  #fail(error: Error): void {
    this.#error ??= error
    if (this.#ending || this.#socketClosed) return
    this.#failed = true
    this.destroy()
  }

  readonly #onSocketClosed = (): void => {
    this.#socketClosed = true
    clearTimeout(this.#linger)
    clearTimeout(this.#frameTimer)
    clearImmediate(this.#flushing)
    // Frames that arrived before the end and wait for `resume` are still delivered.
    if (this.#ending || !(this.#paused || this.#resuming !== undefined)) this.#reportClosed()
  }

  readonly #reportClosed = (): void => {
    this.#options.onClosed(this)
    if (this.#closeReported || this.#handlers === undefined) return
    this.#closeReported = true
    clearImmediate(this.#resuming)
    const own = this.#ending && !this.#failed
    const error = this.#error ?? transportError('TRANSPORT_FAILED', `${this.remote} closed the connection`)
    this.#handlers.closed(own ? undefined : error)
  }
}
