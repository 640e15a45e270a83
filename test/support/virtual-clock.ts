/**
 * A deterministic clock that advances only when a test says so. It also reports timers that were left behind.
 * - Timers fire in the order of their time, then of their creation.
 */
import type { Clock } from '../../lib/platform/clock.ts'

interface Timer {
  readonly at: number
  readonly callback: () => void
}

export class VirtualClock implements Clock {
  #now = 0
  readonly #timers = new Set<Timer>()

  now(): number {
    return this.#now
  }

  wall(): number {
    return 1_700_000_000_000 + this.#now
  }

  afterLoop(callback: () => void): void {
    setImmediate(callback)
  }

  schedule(afterMs: number, callback: () => void): () => void {
    const timer: Timer = { at: this.#now + Math.max(0, afterMs), callback }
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
    while (this.#fireNext(until)) await settled()
    this.#now = until
  }

  /** As `advance`, but no microtask runs before it returns. */
  advanceSync(ms: number): void {
    const until = this.#now + ms
    while (this.#fireNext(until));
    this.#now = until
  }

  /** The event loop is blocked: time passes, and the timers that become due wait for `advance`. */
  stall(ms: number): void {
    this.#now += ms
  }

  /** False if no timer is due by then. */
  #fireNext(until: number): boolean {
    let first: Timer | undefined
    for (const timer of this.#timers) {
      if (timer.at <= until && (first === undefined || timer.at < first.at)) first = timer
    }
    if (first === undefined) return false
    this.#timers.delete(first)
    this.#now = Math.max(this.#now, first.at)
    first.callback()
    return true
  }
}

/** Resolves after every tick and microtask that is due, and those that they cause. */
export function settled(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}
