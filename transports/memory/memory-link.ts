/**
 * One end of a connection within the process. It behaves like a socket.
 *
 * - Frames arrive in a later turn of the event loop, as copies: the sender may reuse its buffer.
 * - A receiver that pauses fills the sender's buffer. Destroying an end drops the frames in transit.
 * - Handlers are never called from within a call of either owner. `closed` is called exactly once.
 */

import { invariant } from '../../lib/model/invariant.ts'
import { setImmediate } from '../../lib/platform/timers.ts'
import {
  type Connection,
  type ConnectionHandlers,
  FIRST_FRAME_BYTES_MAX,
  FRAME_BYTES_MAX,
  SEND_BYTES_MAX,
} from '../../lib/platform/transport/transport.ts'
import { transportError } from '../../lib/platform/transport/transport-errors.ts'

const HIGH_WATER_BYTES = 1024 * 1024
/** Added to the size of each frame, so that empty frames also count towards the limits. */
const FRAME_OVERHEAD_BYTES = 4

export class MemoryLink implements Connection {
  readonly remote: string
  readonly #onClosed: (link: MemoryLink) => void
  #other: MemoryLink | undefined
  #handlers: ConnectionHandlers | undefined

  /** Undelivered frames for this end, from `#head` on. An index is cheaper than shifting the list. */
  #inbox: Uint8Array[] = []
  #head = 0
  #paused = false
  #turn: NodeJS.Immediate | undefined

  #bufferedBytes = 0
  #awaitsDrain = false
  #sentFirst = false

  /** This side has ended. Nothing more is delivered. */
  #ending = false
  #failure: Error | undefined
  /** The other side has ended. `closed` follows after the last frame. */
  #otherEnded = false
  #closeReported = false

  private constructor(remote: string, onClosed: (link: MemoryLink) => void) {
    this.remote = remote
    this.#onClosed = onClosed
  }

  /** Makes the two ends of a connection. */
  static pair(
    remotes: readonly [string, string],
    onClosed: readonly [(link: MemoryLink) => void, (link: MemoryLink) => void],
  ): [MemoryLink, MemoryLink] {
    const one = new MemoryLink(remotes[0], onClosed[0])
    const two = new MemoryLink(remotes[1], onClosed[1])
    one.#other = two
    two.#other = one
    return [one, two]
  }

  start(handlers: ConnectionHandlers): void {
    invariant(this.#handlers === undefined, 'a connection is started once')
    this.#handlers = handlers
    this.#schedule()
  }

  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  send(parts: readonly Uint8Array[]): boolean {
    const other = this.#other
    if (this.#ending || other === undefined || other.#ending) return true
    let length = 0
    for (const part of parts) length += part.length
    invariant(length <= FRAME_BYTES_MAX, 'a frame is within FRAME_BYTES_MAX')
    invariant(this.#sentFirst || length <= FIRST_FRAME_BYTES_MAX, 'the first frame is within FIRST_FRAME_BYTES_MAX')
    this.#sentFirst = true
    const frame = new Uint8Array(length)
    let offset = 0
    for (const part of parts) {
      frame.set(part, offset)
      offset += part.length
    }
    other.#inbox.push(frame)
    other.#schedule()
    this.#bufferedBytes += length + FRAME_OVERHEAD_BYTES
    if (this.#bufferedBytes <= HIGH_WATER_BYTES) return true
    if (this.#bufferedBytes > SEND_BYTES_MAX) {
      this.#failure = transportError(
        'OVERLOADED',
        `${this.remote} does not read: ${this.#bufferedBytes} bytes wait to be sent`,
      )
      this.destroy()
      return false
    }
    this.#awaitsDrain = true
    return false
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    if (!this.#paused) return
    this.#paused = false
    this.#schedule()
  }

  close(): void {
    if (this.#ending) return
    this.#end()
  }

  destroy(): void {
    const other = this.#other
    if (other !== undefined && !this.#closeReported) other.#dropInbox()
    this.#end()
  }

  #end(): void {
    this.#ending = true
    this.#dropInbox()
    this.#schedule()
    const other = this.#other
    if (other === undefined || other.#otherEnded) return
    other.#otherEnded = true
    other.#schedule()
  }

  #dropInbox(): void {
    this.#inbox = []
    this.#head = 0
    if (this.#other !== undefined) this.#other.#bufferedBytes = 0
  }

  #schedule(): void {
    if (this.#closeReported) return
    this.#turn ??= setImmediate(this.#deliver)
  }

  readonly #deliver = (): void => {
    this.#turn = undefined
    const handlers = this.#handlers
    if (handlers === undefined) {
      if (this.#ending) this.#onClosed(this)
      return
    }
    // Later frames wait for the next turn, as on a socket.
    const upTo = this.#inbox.length
    try {
      while (!this.#paused && !this.#ending && this.#head < upTo) {
        const frame = this.#inbox[this.#head]!
        this.#inbox[this.#head++] = EMPTY
        this.#credit(frame.length + FRAME_OVERHEAD_BYTES)
        handlers.frame(frame)
      }
    } finally {
      this.#compact()
    }
    if (this.#ending) this.#reportClosed(this.#failure)
    else if (this.#paused) return
    else if (this.#head < this.#inbox.length) this.#schedule()
    else if (this.#otherEnded) {
      this.#ending = true
      this.#reportClosed(transportError('TRANSPORT_FAILED', `${this.remote} closed the connection`))
    }
  }

  #compact(): void {
    if (this.#head === 0) return
    this.#inbox.splice(0, this.#head)
    this.#head = 0
  }

  /** Frees room in the other end's send buffer after one of its frames was delivered. */
  #credit(bytes: number): void {
    const other = this.#other!
    other.#bufferedBytes -= bytes
    if (!other.#awaitsDrain || other.#bufferedBytes > HIGH_WATER_BYTES) return
    other.#awaitsDrain = false
    setImmediate(() => {
      if (!other.#ending) other.#handlers?.drained()
    })
  }

  #reportClosed(error: Error | undefined): void {
    if (this.#closeReported) return
    this.#closeReported = true
    this.#onClosed(this)
    this.#handlers!.closed(error)
  }
}

const EMPTY = new Uint8Array(0)
