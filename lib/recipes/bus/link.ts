/**
 * The connection with one instance of a bus, with a bounded queue.
 * - Frames arrive in order until the link ends. Only the last ones may be lost.
 * - At most 8 MiB wait. Values stop at 7 MiB, which leaves room for the frames that report their loss.
 */
import type { Connection, ConnectionHandlers } from '../../platform/transport/transport.js'

export const QUEUE_BYTES_MAX = 8 * 1024 * 1024
const VALUES_BYTES_MAX = 7 * 1024 * 1024
/** As in platform/transport/frame.ts. The package bundles that file with TLS, which the recipes must not load. */
const FRAME_HEADER_BYTES = 4
const HIGH_WATER_BYTES = 1024 * 1024

export class Link {
  /** Of the other instance. */
  readonly id: string
  readonly connection: Connection
  /** Of two links between the same instances, both sides keep the one with the higher rank. */
  readonly rank: number
  /** It leads to this instance itself. */
  readonly isOwn: boolean
  /** The number of frames so far. */
  received = 0
  /** More than 1 MiB waits. The event `drained` follows. */
  isCongested = false

  constructor(id: string, connection: Connection, rank: number) {
    this.id = id
    this.connection = connection
    this.rank = rank
    this.isOwn = connection instanceof Loopback
  }

  /** Sends a frame with a value. False if the queue has no room for it. */
  offer(frame: Uint8Array): boolean {
    return this.#sendWithin(VALUES_BYTES_MAX, frame)
  }

  /** Sends a frame that must not be lost. Without room for it the link ends, which both sides notice. */
  send(frame: Uint8Array): void {
    if (!this.#sendWithin(QUEUE_BYTES_MAX, frame)) this.connection.destroy()
  }

  #sendWithin(bytesMax: number, frame: Uint8Array): boolean {
    if (this.connection.bufferedBytes + FRAME_HEADER_BYTES + frame.length > bytesMax) return false
    if (!this.connection.send([frame])) this.isCongested = true
    return true
  }
}

/** The connection of an instance with itself. It delivers in the next turn, so no loop of calls starves the others. */
export class Loopback implements Connection {
  readonly remote = 'this instance'
  bufferedBytes = 0
  readonly #afterLoop: (callback: () => void) => void
  readonly #frames: Uint8Array[] = []
  #handlers!: ConnectionHandlers
  #isDue = false
  #isPaused = false
  #awaitsDrain = false

  constructor(afterLoop: (callback: () => void) => void) {
    this.#afterLoop = afterLoop
  }

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers
  }

  send([frame]: readonly Uint8Array[]): boolean {
    this.#frames.push(frame!)
    this.bufferedBytes += FRAME_HEADER_BYTES + frame!.length
    this.#schedule()
    this.#awaitsDrain ||= this.bufferedBytes > HIGH_WATER_BYTES
    return !this.#awaitsDrain
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#schedule()
  }

  close(): void {
    this.destroy()
  }

  destroy(): void {
    this.#afterLoop(() => this.#handlers.closed(undefined))
    this.#isPaused = true
  }

  #schedule(): void {
    if (!this.#isDue) this.#afterLoop(this.#deliver)
    this.#isDue = true
  }

  readonly #deliver = (): void => {
    this.#isDue = false
    const due = this.#frames.length
    let done = 0
    while (done < due && !this.#isPaused) {
      const frame = this.#frames[done++]!
      this.bufferedBytes -= FRAME_HEADER_BYTES + frame.length
      this.#handlers.frame(frame)
    }
    this.#frames.splice(0, done)
    if (!this.#awaitsDrain || this.bufferedBytes > HIGH_WATER_BYTES) return
    this.#awaitsDrain = false
    this.#handlers.drained()
  }
}
