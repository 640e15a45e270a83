/**
 * The requests of this instance for one share, which reach its handlers in the order of their calls.
 * - After NOT_OWNER, the owner refuses all later requests of the route too, until RESUME.
 * - Before RESUME, and before it changes links, the route waits for the answer to a ping. By then each earlier request
 *   has begun or has come back.
 * - While the share drains, only requests with an earlier root go out. Those are finite, so the drain ends. And the
 *   handlers of the share that began to drain first can reach all others, so no cycle waits.
 */
import type { ClientClock } from '../../platform/clock.ts'
import { backOff } from '../../platform/waits.ts'
import { encodeFrame, Type } from './frames.ts'
import type { Link } from './link.ts'

export interface Routed {
  readonly number: number
  readonly frame: Uint8Array
  /** Set for a nested request. */
  readonly rootBeganAt: number | undefined
  /** Set while it is in flight. */
  link: Link | undefined
}

export interface Destination {
  readonly link: Link
  readonly drainsSince?: number | undefined
}

const [RETRY_FIRST_MS, RETRY_LONGEST_MS] = [5, 500]
/** The age of a root lacks the time that its requests have spent on the network. */
const TRANSIT_MS = 100

export class Route {
  readonly #name: string
  readonly #clock: ClientClock
  readonly #destination: () => Destination | undefined
  #waiting = new Set<Routed>()
  #inFlight = 0
  /** The link of the last request. */
  #link: Link | undefined
  /** A request has come back since the last RESUME. */
  #isRefused = false
  /** The ping behind the last request. */
  #ping: { isAnswered: boolean } | undefined
  /** The retries since the last answer. */
  #retries = 0
  /** Set while the route backs off after NOT_OWNER. */
  #cancelRetry: (() => void) | undefined

  constructor(name: string, clock: ClientClock, destination: () => Destination | undefined) {
    this.#name = name
    this.#clock = clock
    this.#destination = destination
  }

  add(request: Routed): void {
    this.#waiting.add(request)
    this.send()
  }

  /** Its call has ended. */
  remove(request: Routed): void {
    if (request.link === undefined) this.#waiting.delete(request)
    else if (--this.#inFlight === 0) this.send()
  }

  answered(): void {
    this.#retries = 0
  }

  /** One of the two views is behind. If it is that of the owner, no change of the owners follows here. */
  retry(request: Routed): void {
    request.link = undefined
    this.#inFlight -= 1
    this.#isRefused = true
    this.#waiting.add(request)
    this.#cancelRetry ??= this.#clock.schedule(backOff(this.#retries++, RETRY_FIRST_MS, RETRY_LONGEST_MS), () => {
      this.#cancelRetry = undefined
      this.send()
    })
  }

  /** Ends the back-off, because the destination has changed. */
  redirect(): void {
    this.#cancelRetry?.()
    this.#cancelRetry = undefined
    this.#retries = 0
    this.send()
  }

  /** Sends the waiting requests in order, as far as the link takes them. */
  send(): void {
    if (this.#waiting.size === 0 || this.#cancelRetry !== undefined) return
    const { link, drainsSince } = this.#destination() ?? {}
    if (link === undefined || link.isCongested) return
    if (link !== this.#link || this.#isRefused) {
      if (!this.#isSettled()) return
      this.#resumeOn(link)
    }
    for (const request of this.#waiting) {
      const { frame, rootBeganAt } = request
      if (link.isCongested) return
      if (drainsSince !== undefined && (rootBeganAt === undefined || rootBeganAt > drainsSince + TRANSIT_MS)) continue
      if (rootBeganAt !== undefined) link.send(encodeFrame(Type.NESTED, Math.round(this.#clock.now() - rootBeganAt)))
      link.send(frame)
      request.link = link
      this.#waiting.delete(request)
      this.#inFlight += 1
      this.#ping = undefined
    }
  }

  /** Whether no request in flight can still come back. If one can, `send` is called when that has changed. */
  #isSettled(): boolean {
    if (this.#inFlight === 0) return true
    if (this.#ping === undefined) {
      const ping = { isAnswered: false }
      this.#ping = ping
      void this.#link!.roundTrip().then(() => {
        ping.isAnswered = true
        this.send()
      })
    }
    return this.#ping.isAnswered
  }

  #resumeOn(link: Link): void {
    if (this.#isRefused) this.#waiting = new Set([...this.#waiting].sort((a, b) => a.number - b.number))
    this.#isRefused = false
    this.#link = link
    link.send(encodeFrame(Type.RESUME, 0, this.#name))
  }
}
