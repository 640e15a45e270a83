/**
 * The connection with one instance of a bus, with a bounded queue.
 * - Frames arrive in order until the link ends. Only the last ones may be lost.
 * - Up to 64 MiB of values wait while the other side responds. Once it has stalled, values stop at 7 MiB.
 * - Before a value, it states the position of this client if that has changed.
 * - Silence is counted in checks, so a stall of this process is one check, however long it is.
 */
import { sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { Connection, ConnectionHandlers } from '../../platform/transport/transport.ts'
import { FRAME_HEADER_BYTES, FrameQueue } from './frame-queue.ts'
import { encodePosition, followsWrites, PING } from './frames.ts'

const MIB = 1024 * 1024
const HIGH_WATER_BYTES = MIB
const STALLED_BYTES_MAX = 7 * MIB
const VALUES_BYTES_MAX = 64 * MIB
/** Leaves room for the frames that report a loss. */
const QUEUE_BYTES_MAX = 72 * MIB
const STALLED_CHECKS = 2
/** A ping follows this many frames or KiB. Its answer shows progress that the kernel's buffers would hide. */
const WORK_PER_PING = 256

export class Link {
  /** Of the other instance. */
  readonly id: string
  readonly connection: Connection
  /** Of two links between the same instances, both sides keep the one with the higher rank. */
  readonly rank: number
  /** It leads to this instance itself. */
  readonly isOwn: boolean
  /** More than 1 MiB waits. The event `drained` follows. */
  isCongested = false
  /** The checks in a row at which nothing had arrived. */
  quietChecks = 0
  readonly #position: () => Zxid
  #stated = ZERO
  #pauses = 0
  #queue = new FrameQueue()
  #hasHeard = true
  #hasSent = false
  #hasEnded = false
  #workSincePing = 0
  #pings = 0
  #answers = 0
  /** By the number of the ping. */
  readonly #onAnswer = new Map<number, () => void>()
  readonly #onStall = new Set<() => void>()

  constructor(id: string, connection: Connection, rank: number, position: () => Zxid) {
    this.id = id
    this.connection = connection
    this.rank = rank
    this.#position = position
    this.isOwn = connection instanceof Loopback
  }

  get queuedBytes(): number {
    return this.connection.bufferedBytes + this.#queue.bytes
  }

  /** The other side is frozen, or the network drops packets. */
  get isStalled(): boolean {
    return this.quietChecks >= STALLED_CHECKS
  }

  /** The other side responds, and may have much left to read. */
  get isBehind(): boolean {
    return !this.isStalled && (this.isCongested || this.#answers < this.#pings)
  }

  /** Sends a frame with a value. False if the queue has no room for it. */
  offer(frame: Uint8Array): boolean {
    return this.#sendWithin(this.isStalled ? STALLED_BYTES_MAX : VALUES_BYTES_MAX, frame)
  }

  /** Sends a frame that must not be lost. Without room for it the link ends, which both sides notice. */
  send(frame: Uint8Array): void {
    if (!this.#sendWithin(QUEUE_BYTES_MAX, frame)) this.connection.destroy()
  }

  /** Resolves when the other side has handled all frames so far, or the link has ended. */
  roundTrip(): Promise<void> {
    return new Promise(resolve => (this.#hasEnded ? resolve() : this.#onAnswer.set(this.#ping(), resolve)))
  }

  /** As `roundTrip`, but it also resolves when the link stalls. */
  caughtUp(): Promise<void> {
    return new Promise(resolve => {
      if (this.isStalled) return resolve()
      this.#onStall.add(resolve)
      void this.roundTrip().then(() => {
        this.#onStall.delete(resolve)
        resolve()
      })
    })
  }

  /** No frame arrives until each call has had its `resume`. */
  pause(): void {
    if (this.#pauses++ === 0) this.connection.pause()
  }

  resume(): void {
    if (--this.#pauses === 0) this.connection.resume()
  }

  heard(): void {
    this.#hasHeard = true
    this.quietChecks = 0
  }

  pingAnswered(): void {
    this.#onAnswer.get(++this.#answers)?.()
    this.#onAnswer.delete(this.#answers)
  }

  /** Call it at a fixed interval. It pings unless frames have gone both ways since the last call. */
  check(): void {
    if (!this.#hasHeard) this.quietChecks += 1
    if (this.isStalled) for (const resolve of this.#onStall) resolve()
    else if (!this.#hasHeard || !this.#hasSent) this.#ping()
    this.#hasHeard = this.#hasSent = false
  }

  /** The connection has room again. */
  refill(): void {
    this.isCongested = false
    while (!this.isCongested && this.#queue.bytes > 0) for (const frame of this.#queue.shift()) this.#write(frame)
  }

  /** Passes the whole queue to the connection, which is about to close. */
  flush(): void {
    while (this.#queue.bytes > 0) this.refill()
  }

  end(): void {
    this.#hasEnded = true
    this.#queue = new FrameQueue()
    for (const resolve of this.#onAnswer.values()) resolve()
    this.#onAnswer.clear()
  }

  #ping(): number {
    this.#workSincePing = 0
    for (const frame of PING) this.#enqueue(frame)
    return ++this.#pings
  }

  #sendWithin(bytesMax: number, frame: Uint8Array): boolean {
    if (this.queuedBytes + FRAME_HEADER_BYTES + frame.length > bytesMax) return false
    if (followsWrites(frame)) this.#statePosition()
    this.#enqueue(frame)
    this.#hasSent = true
    this.#workSincePing += 1 + (frame.length >> 10)
    if (this.#workSincePing >= WORK_PER_PING) this.#ping()
    return true
  }

  #statePosition(): void {
    const position = this.#position()
    if (sameZxid(position, this.#stated)) return
    this.#stated = position
    this.#enqueue(encodePosition(position))
  }

  #enqueue(frame: Uint8Array): void {
    if (this.#hasEnded) return
    if (this.isCongested) this.#queue.push(frame)
    else this.#write(frame)
  }

  #write(frame: Uint8Array): void {
    if (!this.connection.send([frame])) this.isCongested = true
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
