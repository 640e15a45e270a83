/**
 * The times at which the entries of one map expire. It reports each key within a second after its time.
 *
 * - Keys are grouped by slots of time, so the cost of a check depends only on the keys that are due.
 * - The wall clock may step, so it is polled. After a step back, expired entries may count again.
 */
import type { ClientClock } from '../../platform/clock.ts'
import { scheduleCheck } from '../../platform/waits.ts'
import { type ExpiryRule, NEVER } from './expiry-rule.ts'

const SLOT_MS = 150
/** After a gap of more slots, all keys are checked. */
const SLOTS_MAX = 10_000
/** The event loop gets a turn after this many keys. */
const KEYS_AT_ONCE = 1000

const slotOf = (time: number): number => Math.ceil(time / SLOT_MS)

export class ExpiryTimer {
  readonly #clock: ClientClock
  readonly #rule: ExpiryRule
  readonly #onDue: (keys: readonly string[]) => void
  readonly #times = new Map<string, number>()
  readonly #slots = new Map<number, Set<string>>()
  #due: string[] = []
  #checkedSlot: number
  #lastNow = 0
  #cancel: (() => void) | undefined
  #isStopped = false

  /** @param onDue gets the keys that may have expired, or may count again */
  constructor(clock: ClientClock, rule: ExpiryRule, onDue: (keys: readonly string[]) => void) {
    this.#clock = clock
    this.#rule = rule
    this.#onDue = onDue
    this.#checkedSlot = Math.floor(this.now() / SLOT_MS)
  }

  now(): number {
    const now = this.#rule.now()
    if (now < this.#lastNow) this.#checkedSlot = Number.NEGATIVE_INFINITY
    this.#lastNow = now
    return now
  }

  timeOf(key: string): number {
    return this.#times.get(key) ?? NEVER
  }

  /** Replaces the time of a key. */
  set(key: string, time: number): void {
    const former = slotOf(this.timeOf(key))
    const others = this.#slots.get(former)
    if (others?.delete(key) && others.size === 0) this.#slots.delete(former)
    if (time === NEVER) return void this.#times.delete(key)
    this.#times.set(key, time)
    const slot = slotOf(time)
    if (time > this.#lastNow) this.#slots.getOrInsertComputed(slot, () => new Set()).add(key)
    if (this.#cancel === undefined) this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel?.()
  }

  /** A map that has ended has no timer, and its last entries still expire. */
  checkIfStopped(): void {
    if (this.#isStopped) this.#onDue(this.#due.splice(0).concat(this.#takeDue()))
  }

  #schedule(): void {
    this.#cancel = undefined
    if (this.#isStopped || this.#times.size === 0) return
    const check = (): void => {
      if (this.#due.length === 0) this.#due = this.#takeDue().reverse()
      if (this.#due.length > 0) this.#onDue(this.#due.splice(-KEYS_AT_ONCE).reverse())
      this.#schedule()
    }
    this.#cancel = this.#due.length > 0 ? this.#clock.schedule(0, check) : scheduleCheck(this.#clock, SLOT_MS, check)
  }

  #takeDue(): string[] {
    const last = Math.floor(this.now() / SLOT_MS)
    const first = this.#checkedSlot + 1
    this.#checkedSlot = last
    if (last - first > SLOTS_MAX) return [...this.#times.keys()]
    const keys: string[] = []
    for (let slot = first; slot <= last; slot++) for (const key of this.#slots.get(slot) ?? []) keys.push(key)
    return keys
  }
}
