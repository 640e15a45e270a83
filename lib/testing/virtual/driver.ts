/**
 * Decides when the time of an ensemble passes.
 *
 * - Virtual time passes only while the test waits: for a time, for a condition, or for the answer to a call.
 * - When a wait is over, the test continues before the next event.
 * - Real time always passes. Conditions are checked every 5 ms.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { setImmediate } from '../../platform/timers.ts'
import type { Timeline, VirtualTime } from './timeline.ts'

export interface Driver {
  readonly timeline: Timeline
  /** Resolves with whether the condition held within `limitMs` from now. Rejects with what the condition throws. */
  wait(limitMs: number, condition?: () => boolean): Promise<boolean>
  /** Stops time. Pending waits reject with CLOSED. */
  close(): void
  /** The application waits for something. Time passes until the returned function is called. */
  readonly waiting: (() => () => void) | undefined
}

interface Wait {
  readonly limit: number
  readonly condition: (() => boolean) | undefined
  readonly resolve: (held: boolean) => void
  readonly reject: (error: unknown) => void
}

/** Pending calls drive virtual time for this long without an answer. After that, they are assumed to be abandoned. */
const ABANDONED_AFTER_MS = 3_600_000
const POLL_MS = 5

export class VirtualDriver implements Driver {
  readonly timeline: VirtualTime
  readonly #waits = new Set<Wait>()
  readonly #calls = new Set<object>()
  #lastAnswer = 0
  #driving = false

  constructor(timeline: VirtualTime) {
    this.timeline = timeline
  }

  wait(limitMs: number, condition?: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#waits.add({ limit: this.timeline.now() + limitMs, condition, resolve, reject })
      void this.#drive()
    })
  }

  readonly waiting = (): (() => void) => {
    const call = {}
    if (this.#calls.size === 0) this.#lastAnswer = this.timeline.now()
    this.#calls.add(call)
    void this.#drive()
    return () => {
      if (this.#calls.delete(call)) this.#lastAnswer = this.timeline.now()
    }
  }

  close(): void {
    const waits = [...this.#waits]
    this.#waits.clear()
    this.#calls.clear()
    for (const { reject } of waits) reject(closed())
    this.timeline.close()
  }

  async #drive(): Promise<void> {
    if (this.#driving) return
    this.#driving = true
    try {
      while (this.#until() !== undefined) await this.#pass()
    } finally {
      this.#driving = false
    }
  }

  async #pass(): Promise<void> {
    try {
      await this.timeline.run(
        () => this.#until(),
        () => this.#settle(),
      )
      this.#settle()
    } catch (error) {
      const waits = [...this.#waits]
      this.#waits.clear()
      for (const { reject } of waits) reject(error)
      // Without a pending wait, the error goes where errors of real timers go.
      if (waits.length === 0) uncaught(error)
    }
  }

  /** The time up to which events may happen. Undefined if nothing waits. */
  #until(): number | undefined {
    let until = Number.POSITIVE_INFINITY
    for (const { limit } of this.#waits) until = Math.min(until, limit)
    if (this.#waits.size > 0) return until
    const deadline = this.#lastAnswer + ABANDONED_AFTER_MS
    return this.#calls.size > 0 && this.timeline.now() < deadline ? deadline : undefined
  }

  /** Settles the waits that are over. True if there were any. */
  #settle(): boolean {
    let any = false
    for (const wait of this.#waits) {
      try {
        const held = wait.condition?.() === true
        if (!held && this.timeline.now() < wait.limit) continue
        wait.resolve(held)
      } catch (error) {
        wait.reject(error)
      }
      this.#waits.delete(wait)
      any = true
    }
    return any
  }
}

export class RealDriver implements Driver {
  readonly timeline: Timeline
  readonly waiting = undefined
  readonly #pauses = new Set<() => void>()
  #closed = false

  constructor(timeline: Timeline) {
    this.timeline = timeline
  }

  async wait(limitMs: number, condition?: () => boolean): Promise<boolean> {
    const limit = this.timeline.now() + limitMs
    for (;;) {
      if (this.#closed) throw closed()
      if (condition?.() === true) return true
      const left = limit - this.timeline.now()
      if (left <= 0) return false
      const pause = condition === undefined ? left : Math.min(left, POLL_MS)
      await new Promise<void>(resolve => {
        this.#pauses.add(resolve)
        this.timeline.after(pause, () => {
          this.#pauses.delete(resolve)
          resolve()
        })
      })
    }
  }

  close(): void {
    this.#closed = true
    this.timeline.close()
    for (const resume of this.#pauses) resume()
  }
}

function uncaught(error: unknown): void {
  setImmediate(() => {
    throw error
  })
}

function closed(): ZooKeeperError {
  return new ZooKeeperError('CLOSED', 'the ensemble was closed meanwhile')
}
