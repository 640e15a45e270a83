/**
 * Counts the bytes of requests that this peer has under way to its leader. Clients past the bound wait.
 * - Past the bound no large request is submitted, so the writes of one client cannot fill the links between the peers.
 *   A peer closes a full link, and so loses its leader, or a leader its quorum.
 * - A client that waits submits nothing else meanwhile (C2). The client that has waited longest goes on first.
 */
import { requestBytes } from '../../model/messages/request-check.js'
import type { AttachedClient, Outstanding } from './clients.js'

/**
 * Requests up to this part of the bound, 1 KiB by default, do not wait for other clients. `outstandingMax` bounds their
 * number.
 */
const SMALL_PART = 1 / 8192

export class UnderWay {
  #bytes = 0
  readonly #waiting = new Set<AttachedClient>()

  /** False: the client has to wait. */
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

  /** The next waiting client that may go on. It can begin its next request, so it is not returned over and over. */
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
