import { requestBytes } from '../../model/messages/request-check.js'
import type { AttachedClient, Outstanding } from './clients.js'

/** Requests up to this fraction of the limit, 1 KiB by default, never wait. `outstandingMax` bounds their number. */
const SMALL_PART = 1 / 8192

export class UnderWay {
  #bytes = 0
  readonly #waiting = new Set<AttachedClient>()

  /** Counts the request as in flight. Returns false if the client has to wait. */
  begins(client: AttachedClient, entry: Outstanding, bytesMax: number): boolean {
    if (this.#waiting.has(client)) return false
    const bytes = requestBytes(entry.request)
    if (bytes > bytesMax * SMALL_PART && !this.#isHalfFree(bytesMax) && this.#bytes + bytes > bytesMax) {
      this.#waiting.add(client)
      return false
    }
    entry.bytesUnderWay = bytes
    this.#bytes += bytes
    return true
  }

  ended(entry: Outstanding): void {
    this.#bytes -= entry.bytesUnderWay
    entry.bytesUnderWay = 0
  }

  left(client: AttachedClient): void {
    this.#waiting.delete(client)
    for (const entry of client.outstanding()) this.ended(entry)
  }

  /** The next waiting client that may continue. Its next request is sure to fit, so the caller's loop ends. */
  next(bytesMax: number): AttachedClient | undefined {
    if (this.#waiting.size === 0 || !this.#isHalfFree(bytesMax)) return undefined
    const [first] = this.#waiting
    this.#waiting.delete(first!)
    return first
  }

  /** If so, one more request may begin, whatever its size. */
  #isHalfFree(bytesMax: number): boolean {
    return this.#bytes * 2 <= bytesMax
  }
}
