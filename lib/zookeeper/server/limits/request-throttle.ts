/**
 * The queue of `requestThrottleMax`. Requests of all connections enter the peer in arrival order.
 *
 * - With the option off (0), nothing waits and nothing is counted.
 * - When a connection ends, its requests leave the queue. Only a closeSession stays, ORPHANS_MAX of them at most.
 * - A free slot is used at once. `requestThrottleStallMs` is only the interval between checks for late requests.
 * ZooKeeper: RequestThrottler.
 */
import type { ClientClock } from '../../../platform/clock.ts'
import type { ClientPortLimits } from './client-port-limits.ts'

export type ThrottleLimits = Pick<ClientPortLimits, Extract<keyof ClientPortLimits, `requestThrottle${string}`>>

export interface Throttled {
  /** When the request arrived, in monotonic milliseconds. */
  readonly since: number
  /** The request is late after waiting this long. Infinity: never. */
  readonly lateAfterMs: number
  /** The request leaves the throttle. Call `release` when it completes. */
  pass(waitedMs: number): void
  /** The request waited too long. Close its connection and drop that connection's other requests. */
  drop(): void
}

const ORPHANS_MAX = 1000

export class RequestThrottle {
  readonly #limits: ThrottleLimits
  readonly #clock: ClientClock
  /** In arrival order. */
  readonly #waiting = new Set<Throttled>()
  readonly #orphans = new Set<Throttled>()
  #inProcess = 0
  #advancing = false
  #cancelCheck: (() => void) | undefined

  constructor(limits: ThrottleLimits, clock: ClientClock) {
    this.#limits = limits
    this.#clock = clock
  }

  get waiting(): number {
    return this.#waiting.size
  }

  submit(request: Throttled): void {
    if (this.#limits.requestThrottleMax === 0) return request.pass(0)
    this.#waiting.add(request)
    this.#advance()
  }

  /** Frees the slots of `count` completed requests. */
  release(count = 1): void {
    if (this.#limits.requestThrottleMax === 0) return
    this.#inProcess -= count
    this.#advance()
  }

  isWaiting(request: Throttled): boolean {
    return this.#waiting.has(request)
  }

  /** Removes a request whose connection has ended. */
  forget(request: Throttled): void {
    this.#waiting.delete(request)
  }

  /** Keeps a request whose connection has ended. False if too many such requests wait. */
  outlive(request: Throttled): boolean {
    if (this.#orphans.size >= ORPHANS_MAX) return false
    this.#orphans.add(request)
    return true
  }

  close(): void {
    this.#waiting.clear()
    this.#orphans.clear()
    this.#cancelCheck?.()
    this.#cancelCheck = undefined
  }

  readonly #advance = (): void => {
    // `pass` and `drop` can re-enter this function. The running loop handles their effects.
    if (this.#advancing) return
    this.#advancing = true
    try {
      this.#passOn()
    } finally {
      this.#advancing = false
    }
    this.#scheduleCheck()
  }

  #passOn(): void {
    const { requestThrottleMax, requestThrottleDropLate } = this.#limits
    for (const first of this.#waiting) {
      const waited = this.#clock.now() - first.since
      if (requestThrottleDropLate && waited > first.lateAfterMs && !this.#orphans.has(first)) {
        this.#waiting.delete(first)
        first.drop()
        continue
      }
      if (this.#inProcess >= requestThrottleMax) return
      this.#waiting.delete(first)
      // An orphan takes no slot, since it has no connection that would release it.
      if (!this.#orphans.delete(first)) this.#inProcess += 1
      first.pass(waited)
    }
  }

  #scheduleCheck(): void {
    if (!this.#limits.requestThrottleDropLate || this.#waiting.size === 0 || this.#cancelCheck !== undefined) return
    this.#cancelCheck = this.#clock.schedule(this.#limits.requestThrottleStallMs, () => {
      this.#cancelCheck = undefined
      this.#advance()
    })
  }
}
