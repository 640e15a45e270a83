/**
 * Flow control: limits the bytes of large requests that this peer has in flight to its leader.
 * - The limit is what the ensemble has answered in about the last quarter tick, up to `inFlightBytesMax`. So it grows
 *   with each round trip of a fast link. On a slow link, heartbeats wait behind little more than one large write.
 * - One client's writes cannot fill the links between the peers. A peer closes a full link, which would cost it its
 *   leader, or a leader its quorum.
 * - A waiting client submits nothing else meanwhile (C2). Waiting clients resume in FIFO order.
 */
import type { Request } from '../../model/messages/request.ts'
import { requestBytes } from '../../model/messages/request-check.ts'
import type { ProtocolOptions } from '../protocol-options.ts'

/** Requests up to this part of `inFlightBytesMax`, 1 KiB by default, never wait. `outstandingMax` bounds them. */
const SMALL_PART = 1 / 8192
const LIMIT_BYTES_MIN = 128 * 1024

type Options = Pick<ProtocolOptions, 'inFlightBytesMax' | 'tickMs'>

interface Counted {
  readonly request: Request
  bytesInFlight: number
}

export class InFlightBytes<Client> {
  readonly #waiting = new Set<Client>()
  #bytes = 0
  /** The bytes of the answered requests. They decay, and were last reduced at `#decayedAt`. */
  #answeredBytes = 0
  #decayedAt = 0

  /** Counts the request as in flight. Returns false if the client has to wait. */
  begins(client: Client, entry: Counted, options: Options, now: number): boolean {
    if (this.#waiting.has(client)) return false
    const bytes = requestBytes(entry.request)
    if (bytes <= options.inFlightBytesMax * SMALL_PART) return true
    const limit = this.#limit(options, now)
    if (!this.#isHalfFree(limit) && this.#bytes + bytes > limit) {
      this.#waiting.add(client)
      return false
    }
    entry.bytesInFlight = bytes
    this.#bytes += bytes
    return true
  }

  answered(entry: Counted): void {
    this.#answeredBytes += entry.bytesInFlight
    this.ended(entry)
  }

  ended(entry: Counted): void {
    this.#bytes -= entry.bytesInFlight
    entry.bytesInFlight = 0
  }

  left(client: Client, entries: readonly Counted[]): void {
    this.#waiting.delete(client)
    for (const entry of entries) this.ended(entry)
  }

  /** The next waiting client that may continue. Its next request is sure to fit, so the caller's loop ends. */
  next(options: Options, now: number): Client | undefined {
    if (this.#waiting.size === 0 || !this.#isHalfFree(this.#limit(options, now))) return undefined
    const [first] = this.#waiting
    this.#waiting.delete(first!)
    return first
  }

  /** An answer decays from the last call before it, so a request that took long adds little. */
  #limit({ inFlightBytesMax, tickMs }: Options, now: number): number {
    this.#answeredBytes *= Math.exp((Math.min(0, this.#decayedAt - now) * 4) / tickMs)
    this.#decayedAt = now
    return Math.min(inFlightBytesMax, Math.max(LIMIT_BYTES_MIN, this.#answeredBytes))
  }

  /** If so, one more request may begin, whatever its size. */
  #isHalfFree(limit: number): boolean {
    return this.#bytes * 2 <= limit
  }
}
