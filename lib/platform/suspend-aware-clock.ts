/**
 * A monotonic clock, and timers, that also count the time during which the machine slept. Those of Node.js stand still
 * then on Linux. A peer that wakes up would trust its leadership and its clients' sessions for too long.
 * - `now` never goes back, and a step of the wall clock does not move it.
 * - The uptime of the machine is slow to read. `now` reads it only when the wall clock has stepped.
 * - After a sleep, a timer that is due by `now` rings within LOOK_MS.
 * - A look that is late shows how long the event loop stood still. So that needs no timer of its own.
 */

/** What an operating system offers. All times are in milliseconds. */
export interface ClockSources {
  /** May stand still while the machine sleeps. */
  monotonic(): number
  wall(): number
  /** Since some moment, with the time that the machine slept. */
  up(): number
  /** May stand still, too. Returns how to cancel it. */
  schedule(afterMs: number, callback: () => void): () => void
}

/** The event loop stood still: it was blocked, the process was suspended, or the machine slept. By `now`. */
export interface Stall {
  readonly since: number
  readonly ms: number
}

interface Timer {
  readonly at: number
  readonly ring: () => void
  stop: () => void
}

/** The interval of looks at the clock when nothing else reads it. */
const LOOK_MS = 200
/** Two clocks differ by more than their errors: the wall clock has stepped, or the machine has slept. */
const STEP_MS = 50
/** How often to read two clocks at most, until both were read within one moment. */
const READS_MAX = 10

export class WakefulClock {
  readonly #sources: ClockSources
  readonly #timers = new Set<Timer>()
  /** By how much the wall clock was ahead of the monotonic one at the last look. */
  #wallLead: number
  /** By how much `up` was ahead of it at first. */
  readonly #upLead: number
  #sleptMs = 0
  #stopLooking: (() => void) | undefined
  /** When the next look is due, by `now`. */
  #lookAt = Number.POSITIVE_INFINITY
  /** The longest since it was taken last. */
  #stall: Stall | undefined
  readonly #stallListeners = new Set<() => void>()
  /** The listeners know that the present look is late. */
  #isTold = false

  constructor(sources: ClockSources) {
    this.#sources = sources
    this.#wallLead = sources.wall() - sources.monotonic()
    this.#upLead = this.#readUpLead()
  }

  now(): number {
    const monotonic = this.#sources.monotonic()
    const wallLead = this.#sources.wall() - monotonic
    if (Math.abs(wallLead - this.#wallLead) >= STEP_MS) {
      this.#wallLead = wallLead
      this.look()
    }
    const now = monotonic + this.#sleptMs
    if (now - this.#lookAt >= STEP_MS) this.#stoodStill(now - this.#lookAt)
    return now
  }

  schedule(afterMs: number, callback: () => void): () => void {
    const ring = (): void => {
      // The last timer ends the looks, and a stall must not be forgotten with them.
      this.now()
      // If that has found a sleep, it has set this timer again.
      timer.stop()
      this.#forget(timer)
      callback()
    }
    const timer: Timer = { at: this.now() + afterMs, ring, stop: this.#sources.schedule(afterMs, ring) }
    this.#timers.add(timer)
    this.#keepLooking()
    return () => {
      timer.stop()
      this.#forget(timer)
    }
  }

  /** See `Clock`. A look that is late by less than STEP_MS is no stall. */
  takeStall(): Stall | undefined {
    const stall = this.#stall
    this.#stall = undefined
    return stall
  }

  #stoodStill(ms: number): void {
    if (ms >= (this.#stall?.ms ?? 0)) this.#stall = { since: this.#lookAt, ms }
    if (this.#isTold) return
    this.#isTold = true
    for (const listener of this.#stallListeners) queueMicrotask(listener)
  }

  /** See `ClientClock`. It needs a timer that runs. */
  onStall(listener: () => void): () => void {
    this.#stallListeners.add(listener)
    return () => this.#stallListeners.delete(listener)
  }

  /** Counts what the machine has slept since the last look. */
  look(): void {
    const sleptMs = this.#readUpLead() - this.#upLead
    if (sleptMs - this.#sleptMs < STEP_MS) return
    this.#sleptMs = sleptMs
    this.#isTold = false
    const now = this.#sources.monotonic() + sleptMs
    for (const timer of this.#timers) {
      timer.stop()
      timer.stop = this.#sources.schedule(Math.max(0, timer.at - now), timer.ring)
    }
    if (this.#stopLooking === undefined) return
    // The next look has slept, too. Until it came, the time since would count as a stall.
    this.#stopLooking()
    this.#stopLooking = undefined
    this.#keepLooking()
  }

  /**
   * By how much `up` is ahead of the monotonic clock. A process that is suspended between the two readings must not
   * count as a sleep, so they are repeated.
   */
  #readUpLead(): number {
    let least = Number.POSITIVE_INFINITY
    for (let reads = 0; reads < READS_MAX; reads++) {
      const before = this.#sources.monotonic()
      least = Math.min(least, this.#sources.up() - before)
      if (this.#sources.monotonic() - before < STEP_MS / 2) break
    }
    return least
  }

  #keepLooking(): void {
    if (this.#stopLooking !== undefined) return
    this.#lookAt = this.now() + LOOK_MS
    this.#isTold = false
    this.#stopLooking = this.#sources.schedule(LOOK_MS, () => {
      this.#stopLooking = undefined
      this.look()
      // The process may have stood still again since the listeners were told.
      this.#isTold = false
      this.now()
      if (this.#timers.size > 0) this.#keepLooking()
    })
  }

  #forget(timer: Timer): void {
    this.#timers.delete(timer)
    if (this.#timers.size > 0) return
    this.#stopLooking?.()
    this.#stopLooking = undefined
    this.#lookAt = Number.POSITIVE_INFINITY
  }
}
