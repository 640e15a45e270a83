/**
 * The time of a simulated ensemble: virtual time, which jumps from event to event, or real time.
 *
 * - Virtual events run in time order, and in insertion order at the same time.
 * - All microtasks and ticks of one event run before the next event. So runs are deterministic (R4).
 */

import { ZooKeeperError } from '../../model/errors.ts'
import { systemClock } from '../../platform/clock.ts'
import { clearImmediate, setImmediate } from '../../platform/timers.ts'
import { EventQueue } from '../event-queue.ts'

export interface Timeline {
  /** Milliseconds since the simulation began. */
  now(): number
  /** Calls back once after the delay. Returns a function that cancels it. */
  after(delayMs: number, callback: () => void): () => void
  /** Cancels all pending callbacks. */
  close(): void
}

/** Events in one turn of the real event loop. Ticks and microtasks also run between two immediates of a turn. */
const EVENTS_PER_LOOP = 64
/** Real timers cannot be this short, so shorter delays wait for the next turn of the event loop. */
const SHORTEST_MS = 0.5

export class VirtualTime implements Timeline {
  #queue = new EventQueue()
  #now = 0
  #events = 0
  #pending = 0
  #running = false

  now(): number {
    return this.#now
  }

  /** The number of events so far. It identifies a moment. */
  get events(): number {
    return this.#events
  }

  /** The number of events that have neither happened nor been cancelled. */
  get pending(): number {
    return this.#pending
  }

  get running(): boolean {
    return this.#running
  }

  after(delayMs: number, callback: () => void): () => void {
    const at = this.#now + Math.max(0, delayMs)
    // A cancelled event stays in the queue until it is due, and must not keep its callback in memory.
    let waiting: (() => void) | undefined = callback
    this.#pending += 1
    this.#queue.push(at, () => {
      const due = waiting
      if (due === undefined) return
      waiting = undefined
      this.#pending -= 1
      this.#now = at
      this.#events += 1
      due()
    })
    return () => {
      if (waiting !== undefined) this.#pending -= 1
      waiting = undefined
    }
  }

  close(): void {
    this.#queue = new EventQueue()
    this.#pending = 0
  }

  /**
   * Lets time pass until `until`, or until the condition holds. The condition is checked between events. Resolves with
   * whether it holds (true without one). Rejects with what an event throws. Only one call may run at a time.
   * @param until a time, or a function that returns it: undefined to stop
   */
  run(until: number | (() => number | undefined), condition?: () => boolean): Promise<boolean> {
    if (this.#running) throw new ZooKeeperError('INTERNAL', 'virtual time is already running')
    this.#running = true
    return new Promise<boolean>((resolve, reject) => {
      let over = false
      const end = (): void => {
        over = true
        this.#running = false
      }
      const turn = (): void => {
        if (over) return
        try {
          const held = condition?.() === true
          const limit = typeof until === 'number' ? until : until()
          if (!held && limit !== undefined && this.#next(limit)) return
          end()
          if (!held && limit !== undefined && Number.isFinite(limit)) this.#now = Math.max(this.#now, limit)
          resolve(condition === undefined || held || condition())
        } catch (error) {
          end()
          reject(error)
        }
      }
      const loop = (): void => {
        if (over) return
        for (let count = 0; count < EVENTS_PER_LOOP; count++) setImmediate(turn)
        setImmediate(loop)
      }
      loop()
    })
  }

  /** Runs the next event. False if there is none up to `until`. Cancelled events do not count. */
  #next(until: number): boolean {
    const before = this.#events
    while (this.#events === before) {
      const at = this.#queue.nextAt
      if (at === undefined || at > until) return false
      this.#queue.pop()!.run()
    }
    return true
  }
}

/** Real time, for an ensemble with participants outside the simulation. */
export function realTimeline(): Timeline {
  const clock = systemClock()
  const began = clock.now()
  const waiting = new Set<() => void>()
  return {
    now: () => clock.now() - began,
    after(delayMs, callback) {
      const call = (): void => {
        waiting.delete(cancel)
        callback()
      }
      const immediate = delayMs < SHORTEST_MS ? setImmediate(call) : undefined
      const stop = immediate === undefined ? clock.schedule(delayMs, call) : undefined
      const cancel = (): void => {
        waiting.delete(cancel)
        stop?.()
        clearImmediate(immediate)
      }
      waiting.add(cancel)
      return cancel
    },
    close() {
      for (const cancel of [...waiting]) cancel()
    },
  }
}
