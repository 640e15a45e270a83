/**
 * A deterministic clock that advances only when a test says so. It also reports timers that were left behind.
 * - Timers fire in the order of their time, then of their creation.
 * - All microtasks run between two timers.
 */
import type { ClientClock } from '../../lib/platform/clock.js'

interface Timer {
  readonly at: number
  readonly number: number
  readonly callback: () => void
}

export class VirtualClock implements ClientClock {
  #now = 0
  #numbers = 0
  readonly #timers = new Set<Timer>()

  now(): number {
    return this.#now
  }

  schedule(afterMs: number, callback: () => void): () => void {
    const timer: Timer = { at: this.#now + Math.max(0, afterMs), number: this.#numbers++, callback }
    this.#timers.add(timer)
    return () => {
      this.#timers.delete(timer)
    }
  }

  /** Timers that have neither fired nor been cancelled. */
  get pending(): number {
    return this.#timers.size
  }

  /** Advances the time, fires the timers that become due, and lets all microtasks run after each. */
  async advance(ms: number): Promise<void> {
    const until = this.#now + ms
    await settled()
    for (let due = this.#next(until); due !== undefined; due = this.#next(until)) {
      this.#timers.delete(due)
      this.#now = Math.max(this.#now, due.at)
      due.callback()
      await settled()
    }
    this.#now = until
  }

  /** The event loop is blocked: time passes, and the timers that become due wait for `advance`. */
  stall(ms: number): void {
    this.#now += ms
  }

  #next(until: number): Timer | undefined {
    let first: Timer | undefined
    for (const timer of this.#timers) {
      if (timer.at > until) continue
      if (first === undefined || timer.at < first.at || (timer.at === first.at && timer.number < first.number))
        first = timer
    }
    return first
  }
}

/** Resolves after every tick and microtask that is due, and those that they cause. */
export function settled(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}
