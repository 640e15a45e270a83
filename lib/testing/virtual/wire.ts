/**
 * One end of a connection between two simulated processes. The host sees a Connection. Underneath is a slow byte
 * stream, which may be split anywhere and loses the bytes in flight when it breaks.
 *
 * - Frames arrive whole and in order. If some are lost, they are the last ones.
 * - Handlers run in events of their own, never from within a call on the connection. `closed` comes once, and last.
 * - A receiver that pauses fills the sender's buffer. The transport compliance suite checks all this.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { invariant } from '../../model/invariant.ts'
import { FRAME_HEADER_BYTES, FrameDecoder, writeFrameHeader } from '../../platform/transport/frame.ts'
import {
  type Connection,
  type ConnectionHandlers,
  FIRST_FRAME_BYTES_MAX,
  FRAME_BYTES_MAX,
  FRAME_GAIN_BYTES_MIN,
  FRAME_MS,
  SEND_BYTES_MAX,
} from '../../platform/transport/transport.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { VirtualProcess } from './virtual-process.ts'

const HIGH_WATER_BYTES = 1024 * 1024

/** After this time an idle end probes whether the other end still exists. */
export const KEEPALIVE_MS = 4000

/** The network as one end of a connection sees it. */
export interface WireNetwork {
  now(): number
  /** The time until bytes sent now arrive. */
  delayMs(): number
  /** How many of these bytes arrive in the first segment. Usually all of them. */
  cut(from: Wire, bytes: number): number
  /** The time until the next segment arrives. */
  restMs(from: Wire): number
  /** Whether the direction from this end to the other is blocked. Bytes sent there wait. */
  blocked(from: Wire): boolean
  /** Runs an event of the network itself, outside any process. */
  after(delayMs: number, callback: () => void): void
  arrived(at: Wire, bytes: Uint8Array): void
  /** This end is closed. */
  ended(wire: Wire): void
}

/** Frames sent at the same moment arrive together. A write with `last` closes the connection. */
interface Write {
  due: number
  readonly madeAt: number
  readonly frames: Uint8Array[]
  /** The bytes left after the first segment. */
  rest: Uint8Array | undefined
  readonly last: boolean
}

export class Wire implements Connection {
  readonly remote: string
  readonly process: VirtualProcess
  readonly #network: WireNetwork
  readonly #decoder = new FrameDecoder()
  #other!: Wire
  #handlers: ConnectionHandlers | undefined
  /** Writes in flight to the other end. */
  #writes: Write[] = []
  #lastDue = 0
  #pumping = false
  #bufferedBytes = 0
  #needsDrain = false
  #sentFirst = false
  #damage: ((frame: Uint8Array) => Uint8Array) | undefined
  #paused = false
  #delivering = false
  #watching = false
  #receivedBytes = 0
  /** Nothing more is delivered here: this side has closed, or the connection is lost. */
  #ended = false
  /** Closed gracefully: bytes that still arrive are dropped without a reset. */
  #lingers = false
  /** The machine has failed too, so nothing answers. */
  #silent = false
  /** The other side has closed, and all earlier bytes have arrived. */
  #otherEnded = false
  #closeReported = false

  private constructor(remote: string, process: VirtualProcess, network: WireNetwork) {
    this.remote = remote
    this.process = process
    this.#network = network
  }

  static pair(
    network: WireNetwork,
    one: { readonly remote: string; readonly process: VirtualProcess },
    two: { readonly remote: string; readonly process: VirtualProcess },
  ): [Wire, Wire] {
    const first = new Wire(one.remote, one.process, network)
    const second = new Wire(two.remote, two.process, network)
    first.#other = second
    second.#other = first
    return [first, second]
  }

  get other(): Wire {
    return this.#other
  }
  get ended(): boolean {
    return this.#ended
  }
  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  start(handlers: ConnectionHandlers): void {
    invariant(this.#handlers === undefined, 'a connection is started once')
    this.#handlers = handlers
    this.#defer(() => this.#deliver())
  }

  send(parts: readonly Uint8Array[]): boolean {
    if (this.#ended) return true
    const frame = framed(parts)
    const length = frame.length - FRAME_HEADER_BYTES
    invariant(length <= FRAME_BYTES_MAX, 'a frame is within FRAME_BYTES_MAX')
    invariant(this.#sentFirst || length <= FIRST_FRAME_BYTES_MAX, 'the first frame is within FIRST_FRAME_BYTES_MAX')
    this.#sentFirst = true
    this.#write(frame)
    if (this.#bufferedBytes <= HIGH_WATER_BYTES) return true
    if (this.#bufferedBytes > SEND_BYTES_MAX) {
      this.#break(new ZooKeeperError('OVERLOADED', `${this.remote} does not read: ${this.#bufferedBytes} bytes wait`))
      return false
    }
    this.#needsDrain = true
    return false
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    if (!this.#paused) return
    this.#paused = false
    this.#defer(() => this.#deliver())
  }

  close(): void {
    if (this.#ended) return
    this.#lingers = true
    this.#end(undefined)
    this.#queue([], true)
  }

  destroy(): void {
    if (this.#ended) return
    this.#end(undefined)
    this.#resetOther()
  }

  // --- events of the network

  /** This end notices that the connection is lost. Bytes in flight never arrive. The other end notices separately. */
  lose(error: Error): void {
    if (!this.#ended) this.#end(error)
  }
  /** The process of this end has ended. @param silently the other end gets no reset */
  vanish(silently: boolean): void {
    this.#ended = true
    this.#closeReported = true
    this.#silent = silently
    if (silently) this.#writes = []
    else this.#resetOther()
    this.#network.ended(this)
  }

  /** Corrupts the next frame sent, header included. A stream with checksums would not allow this. */
  damageNext(damage: (frame: Uint8Array) => Uint8Array): void {
    this.#damage = damage
  }
  /** The direction to the other end is free again. */
  unblocked(): void {
    this.#pump()
  }

  #write(whole: Uint8Array): void {
    const frame = this.#damage?.(whole) ?? whole
    this.#damage = undefined
    const other = this.#other
    if (other.#ended) {
      if (other.#lingers || other.#silent || this.#network.blocked(this)) return
      // The other end answers with a reset.
      this.#network.after(this.#network.delayMs(), () => this.process.enter(() => this.lose(lost(this.remote))))
      return
    }
    this.#bufferedBytes += frame.length
    const write = this.#writes.at(-1)
    if (write !== undefined && write.madeAt === this.#network.now() && !write.last && write.rest === undefined) {
      write.frames.push(frame)
    } else this.#queue([frame], false)
  }

  #queue(frames: Uint8Array[], last: boolean): void {
    const now = this.#network.now()
    const due = Math.max(this.#lastDue, now + this.#network.delayMs())
    this.#lastDue = due
    this.#writes.push({ due, madeAt: now, frames, rest: undefined, last })
    this.#pump()
  }

  #pump(): void {
    const write = this.#writes[0]
    const other = this.#other
    if (this.#pumping || write === undefined || other.#ended || other.#paused || this.#network.blocked(this)) return
    this.#pumping = true
    this.#network.after(write.due - this.#network.now(), () =>
      // For a paused process the bytes stay in its socket.
      other.process.enter(() => {
        this.#pumping = false
        // Everything that is due now arrives together.
        while (this.#arrive() && this.#writes[0] !== undefined && this.#writes[0].due <= this.#network.now());
        this.#pump()
      }),
    )
  }

  /** False if nothing can arrive now. */
  #arrive(): boolean {
    const other = this.#other
    const write = this.#writes[0]
    if (write === undefined || other.#ended || other.#paused || this.#network.blocked(this)) return false
    if (write.last) {
      this.#writes.shift()
      other.#otherEnded = true
      other.#deliver()
      return false
    }
    const bytes = write.rest ?? joined(write.frames)
    const first = this.#network.cut(this, bytes.length)
    if (first < bytes.length) {
      write.rest = bytes.subarray(first)
      write.due = this.#network.now() + this.#network.restMs(this)
    } else this.#writes.shift()
    const arrived = bytes.subarray(0, first)
    this.#credit(arrived.length)
    this.#network.arrived(other, arrived)
    other.#receivedBytes += first
    other.#decoder.push(arrived)
    other.#deliver()
    if (other.#decoder.midFrame && !other.#paused && !other.#ended) other.#handlers?.receiving?.(first)
    // Simulates the reuse of the buffer, which reveals a receiver that keeps a view.
    if (!other.#paused && other.#handlers !== undefined) arrived.fill(0xa5)
    return true
  }

  #credit(bytes: number): void {
    this.#bufferedBytes -= bytes
    if (!this.#needsDrain || this.#bufferedBytes > HIGH_WATER_BYTES) return
    this.#needsDrain = false
    this.#defer(() => {
      if (!this.#ended) this.#handlers?.drained()
    })
  }

  // --- receiving

  #deliver(): void {
    const handlers = this.#handlers
    if (handlers === undefined || this.#ended || this.#delivering) return
    this.#delivering = true
    try {
      while (!this.#paused && !this.#ended) {
        const frame = this.#decoder.next()
        if (frame === undefined) break
        if (this.#decoder.completed === 1) this.#decoder.established()
        handlers.frame(frame)
      }
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      this.#break(error)
    } finally {
      this.#delivering = false
    }
    if (this.#paused || this.#ended) return
    if (this.#otherEnded) return this.#end(lost(this.remote))
    if (this.#decoder.midFrame) this.#watchFrame()
    this.#other.#pump()
  }

  /** A frame that hardly grows for FRAME_MS ends the connection. Its length is wrong, or its sender is stuck. */
  #watchFrame(): void {
    if (this.#watching) return
    this.#watching = true
    const begun = this.#decoder.completed
    const dueBytes = this.#receivedBytes + FRAME_GAIN_BYTES_MIN
    this.#network.after(FRAME_MS, () => {
      this.#watching = false
      if (this.#ended || !this.#decoder.midFrame) return
      if (this.#paused || this.#decoder.completed !== begun || this.#receivedBytes >= dueBytes)
        return this.#watchFrame()
      const error = new ZooKeeperError('PROTOCOL_ERROR', `a frame of ${this.remote} stays incomplete`)
      this.process.enter(() => this.#break(error))
    })
  }

  // --- ending

  /** Ends the connection because of an error, as opposed to `close` or `destroy`. */
  #break(error: Error): void {
    if (this.#ended) return
    this.#end(error)
    this.#resetOther()
  }

  #end(error: Error | undefined): void {
    this.#ended = true
    this.#other.#bufferedBytes = 0
    this.#network.ended(this)
    this.#defer(() => {
      if (this.#closeReported || this.#handlers === undefined) return
      this.#closeReported = true
      this.#handlers.closed(error)
    })
  }

  /** Resets the other end. The reset may overtake bytes that were sent before. */
  #resetOther(): void {
    const other = this.#other
    const network = this.#network
    this.#writes = []
    if (other.#ended) return
    // The reset is lost. The other end notices when it sends something, or by its keep-alive probe.
    if (network.blocked(this)) return network.after(KEEPALIVE_MS, () => this.#resetOther())
    network.after(network.delayMs(), () => other.process.enter(() => other.lose(lost(other.remote))))
  }

  #defer(callback: () => void): void {
    this.#network.after(0, () => this.process.enter(callback))
  }
}

function lost(remote: string): ZooKeeperError {
  return new ZooKeeperError('TRANSPORT_FAILED', `${remote} closed the connection`)
}

/** One frame with its header. It is a copy of the parts, so sender and receiver share nothing. */
function framed(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0
  for (const part of parts) length += part.length
  const frame = new Uint8Array(FRAME_HEADER_BYTES + length)
  writeFrameHeader(frame, 0, length)
  let offset = FRAME_HEADER_BYTES
  for (const part of parts) {
    frame.set(part, offset)
    offset += part.length
  }
  return frame
}

/** Joins frames with their headers. A single frame is returned as it is. */
function joined(frames: readonly Uint8Array[]): Uint8Array {
  if (frames.length === 1) return frames[0]!
  let length = 0
  for (const frame of frames) length += frame.length
  const bytes = new Uint8Array(length)
  let offset = 0
  for (const frame of frames) {
    bytes.set(frame, offset)
    offset += frame.length
  }
  return bytes
}

/** A shorter frame with a correct header, whose content ends too early. */
export function cutFrame(frame: Uint8Array, random: SeededRandom): Uint8Array {
  if (frame.length === FRAME_HEADER_BYTES) return frame
  const kept = random.below(frame.length - FRAME_HEADER_BYTES)
  return framed([frame.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + kept)])
}

/**
 * Flips one bit of a frame's length, so that all later bytes are read at the wrong offset. The content is not changed,
 * because it has no checksum that would detect that.
 */
export function flippedFrame(frame: Uint8Array, random: SeededRandom): Uint8Array {
  const flipped = frame.slice()
  flipped[random.below(FRAME_HEADER_BYTES)]! ^= 1 << random.below(8)
  return flipped
}
