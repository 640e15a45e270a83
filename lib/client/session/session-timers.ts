/** The timers of one session, on its channel's clock. When the session ends, no timer is left (R3). */
import type { ClientClock } from '../../platform/clock.ts'

export class SessionTimers {
  readonly #clock: ClientClock
  readonly #running = new Set<() => void>()

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /** Returns a function that cancels the timer. */
  schedule(afterMs: number, callback: () => void): () => void {
    const stop = this.#clock.schedule(afterMs, () => {
      this.#running.delete(cancel)
      callback()
    })
    const cancel = (): void => {
      stop()
      this.#running.delete(cancel)
    }
    this.#running.add(cancel)
    return cancel
  }

  cancelAll(): void {
    for (const cancel of [...this.#running]) cancel()
  }
}

/** The shortest interval between two checks of the deadlines. */
const CHECK_INTERVAL_MS = 5

/** One timer for the deadlines of all calls. It is set to the earliest. */
export class DeadlineTimer {
  readonly #timers: SessionTimers
  readonly #clock: ClientClock
  readonly #expire: (now: number) => number
  #at = Number.POSITIVE_INFINITY
  #cancel = (): void => undefined
  #ended = false

  /** @param expire fails the overdue calls, and returns the earliest remaining deadline, or Infinity. */
  constructor(timers: SessionTimers, clock: ClientClock, expire: (now: number) => number) {
    this.#timers = timers
    this.#clock = clock
    this.#expire = expire
  }

  watch(deadline: number): void {
    if (deadline >= this.#at || this.#ended) return
    this.#cancel()
    this.#at = deadline
    this.#cancel = this.#timers.schedule(deadline - this.#clock.now(), () => {
      this.#at = Number.POSITIVE_INFINITY
      const now = this.#clock.now()
      const next = this.#expire(now)
      if (next !== Number.POSITIVE_INFINITY) this.watch(Math.max(next, now + CHECK_INTERVAL_MS))
    })
  }

  /** The session has ended. Cancels the timer for good. */
  end(): void {
    this.#ended = true
    this.#cancel()
  }
}

/** Retries one operation with the session's back-off. At most one retry is pending. */
export class RetryTimer {
  readonly #session: { retryLater(attempt: number, callback: () => void): () => void }
  #attempt = 0
  #cancel: (() => void) | undefined

  constructor(session: { retryLater(attempt: number, callback: () => void): () => void }) {
    this.#session = session
  }

  schedule(retry: () => void): void {
    this.cancel()
    this.#cancel = this.#session.retryLater(this.#attempt++, retry)
  }

  cancel(): void {
    this.#cancel?.()
  }

  /** Resets the back-off. */
  succeeded(): void {
    this.#attempt = 0
  }
}
