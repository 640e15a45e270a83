/**
 * The core's only timer (effect `wakeAt`). The core moves it with almost every step, mostly to a later time.
 *
 * - At most one timer is armed, and none after `cancel`.
 * - The timer is armed again only if the time moves earlier, or if it fired too soon.
 */
import type { Clock } from '../platform/clock.js'

export class Alarm {
  readonly #clock: Pick<Clock, 'now' | 'schedule'>
  readonly #fire: () => void
  #at = Number.POSITIVE_INFINITY
  #armedFor = Number.POSITIVE_INFINITY
  #disarm: (() => void) | undefined

  constructor(clock: Pick<Clock, 'now' | 'schedule'>, fire: () => void) {
    this.#clock = clock
    this.#fire = fire
  }

  /** Replaces the previous deadline. `at` is in monotonic milliseconds. */
  set(at: number): void {
    this.#at = at
    if (at < this.#armedFor) this.#arm()
  }

  cancel(): void {
    this.#disarm?.()
    this.#disarm = undefined
    this.#at = Number.POSITIVE_INFINITY
    this.#armedFor = Number.POSITIVE_INFINITY
  }

  #arm(): void {
    this.#disarm?.()
    this.#armedFor = this.#at
    // Rounded up: a timer of 0.4 ms would fire at once, and spin until the deadline.
    this.#disarm = this.#clock.schedule(Math.max(0, Math.ceil(this.#at - this.#clock.now())), () => {
      this.#disarm = undefined
      this.#armedFor = Number.POSITIVE_INFINITY
      if (this.#clock.now() < this.#at) {
        if (this.#at !== Number.POSITIVE_INFINITY) this.#arm()
        return
      }
      this.#at = Number.POSITIVE_INFINITY
      this.#fire()
    })
  }
}
