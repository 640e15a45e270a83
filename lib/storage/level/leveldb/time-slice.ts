/**
 * Limits how long work on the tree or the log runs before it yields: 4 ms by the host's clock.
 * Some callers also limit entries and bytes (tree-store.ts), but the time that these take depends on the machine.
 */
import { setImmediate } from '../../../platform/timers.ts'

/** Monotonic milliseconds. */
export type Now = () => number

const SLICE_MS = 4
/** Reading the clock costs as much as an entry, so it is read only after so many entries or bytes. */
const CHECK_EVERY_ENTRIES = 16
const CHECK_EVERY_BYTES = 32 * 1024

/** @example for (const entry of many) { work(entry); if (slice.isOver(entry.length)) await slice.next() } */
export class TimeSlice {
  readonly #now: Now
  #began: number
  #entries = 0
  #bytes = 0

  constructor(now: Now) {
    this.#now = now
    this.#began = now()
  }

  /** Called after an entry of `bytes`. True when it is time to yield. */
  isOver(bytes: number): boolean {
    this.#entries++
    this.#bytes += bytes
    if (this.#entries < CHECK_EVERY_ENTRIES && this.#bytes < CHECK_EVERY_BYTES) return false
    this.#entries = 0
    this.#bytes = 0
    return this.#now() - this.#began >= SLICE_MS
  }

  /** Starts a new slice, after other work has run. */
  begin(): void {
    this.#began = this.#now()
  }

  async next(): Promise<void> {
    await new Promise(resolve => setImmediate(resolve))
    this.begin()
  }
}
