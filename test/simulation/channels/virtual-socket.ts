/**
 * One end of a TCP connection on virtual time, with the part of `net.Socket` that client and client port use.
 * - Bytes arrive in order, cut anywhere, each piece as an event of the receiving process.
 * - A closed end still sends what was written. It answers further bytes with a reset.
 * - A receiver that does not read fills the sender's buffer.
 */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'

/** One direction of a connection. */
export interface Route {
  readonly timeline: Timeline
  /** Drawn again for each write. */
  delayMs(): number
  /** How many of these bytes arrive first. */
  cut(bytes: number): number
  /** Nothing passes. Sent bytes wait. */
  isBlocked(): boolean
  /** The sender's machine has failed. What it has sent is lost. */
  isDead(): boolean
  arrived(what: string): void
}

interface Segment {
  content: Buffer | 'end' | 'reset'
  dueAt: number
}

/** The size of the operating system's send buffer. */
const BUFFER_BYTES = 64 * 1024
/** The retransmission interval while a route is blocked. */
export const RETRANSMIT_MS = 100

export class VirtualSocket extends Duplex {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly #process: VirtualProcess
  readonly #route: Route
  readonly #segments: Segment[] = []
  #other: VirtualSocket | undefined
  #bufferedBytes = 0
  #written: (() => void) | undefined
  #isSending = false
  #isFull = false
  #heldUntil = 0

  /** @param route leads to the other end */
  constructor(process: VirtualProcess, route: Route, remote: { host: string; port: number }, allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.#process = process
    this.#route = route
    this.remoteAddress = remote.host
    this.remotePort = remote.port
  }

  get asSocket(): Socket {
    return this as unknown as Socket
  }

  /** Completes the dial of this end. */
  join(accepted: VirtualSocket): void {
    this.#other = accepted
    accepted.#other = this
    this.#send()
    this.emit('connect')
  }

  /** This end loses the connection. The other end gets the bytes in flight, and then the end, after `lateMs`. */
  fail(code: string, lateMs = 0): void {
    this.#heldUntil = this.#route.timeline.now() + lateMs
    this.#process.enter(() => this.destroy(Object.assign(new Error(code), { code })))
  }

  readonly setNoDelay = (): this => this

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  override _write(chunk: Buffer, _: string, written: () => void): void {
    if (!this.#process.alive) return
    this.#bufferedBytes += chunk.length
    this.#queue(Buffer.from(chunk))
    if (this.#bufferedBytes > BUFFER_BYTES) this.#written = written
    else written()
  }

  override _read(): void {
    this.#isFull = false
    if (this.#other !== undefined) this.#other.#send()
  }

  override _final(done: () => void): void {
    this.#queue('end')
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#queue(this.readableLength > 0 ? 'reset' : 'end')
    this._read()
    done(error)
  }

  #queue(content: Segment['content']): void {
    this.#segments.push({ content, dueAt: this.#route.timeline.now() + this.#route.delayMs() })
    this.#send()
  }

  #send(): void {
    const { timeline, isBlocked, isDead } = this.#route
    if (isDead()) this.#segments.length = 0
    const [first] = this.#segments
    const other = this.#other
    if (this.#isSending || first === undefined || other === undefined || other.#isFull) return
    if (this.destroyed && other.destroyed) return
    this.#isSending = true
    const heldUntil = this.#heldUntil
    const arrive = (): void => {
      if (isBlocked()) first.dueAt = timeline.now() + RETRANSMIT_MS
      else if (heldUntil === this.#heldUntil && first === this.#segments[0]) this.#arrive(other)
      this.#isSending = false
      this.#send()
    }
    timeline.after(Math.max(first.dueAt, heldUntil) - timeline.now(), () =>
      other.destroyed ? arrive() : other.#process.enter(arrive),
    )
  }

  #arrive(other: VirtualSocket): void {
    const content = this.#take()
    if (other.destroyed) {
      if (typeof content !== 'string') other.#queue('reset')
      return
    }
    this.#route.arrived(typeof content === 'string' ? content : `${content.length} bytes`)
    if (content === 'reset') other.fail('ECONNRESET')
    else if (content === 'end') {
      other.push(null)
      // As in `net.Socket`, a paused end without unread bytes is notified too.
      other.read(0)
    } else other.#isFull = !other.push(content) && !other.destroyed
  }

  /** All bytes that are due arrive together, unless the route cuts them. */
  #take(): Segment['content'] {
    const { timeline, cut, delayMs } = this.#route
    const segments = this.#segments
    const { content } = segments.shift()!
    if (typeof content === 'string') return content
    const due = [content]
    while (segments[0]?.content instanceof Buffer && segments[0].dueAt <= timeline.now())
      due.push(segments.shift()!.content as Buffer)
    const bytes = Buffer.concat(due)
    const length = cut(bytes.length)
    if (length < bytes.length) segments.unshift({ content: bytes.subarray(length), dueAt: timeline.now() + delayMs() })
    this.#bufferedBytes -= length
    const written = this.#written
    if (written !== undefined && this.#bufferedBytes <= BUFFER_BYTES) {
      this.#written = undefined
      timeline.after(0, () => this.#process.enter(written))
    }
    return bytes.subarray(0, length)
  }
}
