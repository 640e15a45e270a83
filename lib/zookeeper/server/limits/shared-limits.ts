/**
 * The request limits that all connections of a port share.
 *
 * - Over `outstandingMax`, only connections without an outstanding request are read. The others wait in FIFO order.
 * - Over `partialBytesMax`, the connection whose incomplete request began first is closed.
 * - A large request over `largeRequestBytesMax` is refused: by its announced length, and again when it is complete.
 */
import type { ClientPortLimits } from './client-port-limits.ts'

export interface LimitedConnection {
  /** Called when the port is below `outstandingMax` again. */
  resume(): void
  /** Called when the connection's incomplete request exceeds a limit. */
  abort(): void
}

type Limits = Pick<
  ClientPortLimits,
  'outstandingMax' | 'partialBytesMax' | 'largeRequestBytes' | 'largeRequestBytesMax'
>

export class SharedLimits {
  readonly #limits: Limits
  #outstanding = 0
  #largeBytes = 0
  #partialBytes = 0
  readonly #waiting = new Set<LimitedConnection>()
  /** Announced lengths of incomplete requests, the oldest first. */
  readonly #partial = new Map<LimitedConnection, number>()

  constructor(limits: Limits) {
    this.#limits = limits
  }

  get outstanding(): number {
    return this.#outstanding
  }
  get largeBytes(): number {
    return this.#largeBytes
  }
  get isFull(): boolean {
    return this.#outstanding >= this.#limits.outstandingMax
  }

  /** Whether a request of this length fits into `largeRequestBytesMax`. */
  admits(bytes: number): boolean {
    return !this.#isLarge(bytes) || this.#largeBytes + bytes <= this.#limits.largeRequestBytesMax
  }

  submitted(bytes: number): void {
    this.#outstanding += 1
    this.reserve(bytes)
  }

  /** Counts a request of this length towards `largeRequestBytesMax`, until `free`. */
  reserve(bytes: number): void {
    if (this.#isLarge(bytes)) this.#largeBytes += bytes
  }

  /** Undoes `reserve`. The request is either complete (`answered` follows) or submitted (`submitted` follows). */
  free(bytes: number): void {
    if (this.#isLarge(bytes)) this.#largeBytes -= bytes
  }

  answered(count = 1): void {
    this.#outstanding -= count
    for (const each of this.#waiting) {
      if (this.isFull) return
      this.#waiting.delete(each)
      each.resume()
    }
  }

  wait(connection: LimitedConnection): void {
    this.#waiting.add(connection)
  }

  /** Sets the announced length of this connection's incomplete request. 0 if there is none. */
  partial(connection: LimitedConnection, bytes: number): void {
    const before = this.#partial.get(connection) ?? 0
    if (bytes === before) return
    this.#partialBytes += bytes - before
    this.#partial.delete(connection)
    if (bytes > 0) this.#partial.set(connection, bytes)
    for (const oldest of this.#partial.keys()) {
      if (this.#partialBytes <= this.#limits.partialBytesMax) return
      this.partial(oldest, 0)
      oldest.abort()
    }
  }

  forget(connection: LimitedConnection): void {
    this.#waiting.delete(connection)
    this.partial(connection, 0)
  }

  #isLarge(bytes: number): boolean {
    const { largeRequestBytes } = this.#limits
    return largeRequestBytes > 0 && bytes > largeRequestBytes
  }
}
