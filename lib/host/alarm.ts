/** The core's only timer (effect `wakeAt`). At most one timer is armed, and none after `cancel`. */
import type { Clock } from '../platform/clock.js'

export class Alarm {
  readonly #clock: Pick<Clock, 'now' | 'schedule'>
  readonly #fire: () => void
  #disarm: (() => void) | undefined

  constructor(clock: Pick<Clock, 'now' | 'schedule'>, fire: () => void) {
    this.#clock = clock
    this.#fire = fire
  }

  /** Replaces the previous deadline. `at` is in monotonic milliseconds. */
  set(at: number): void {
    this.#disarm?.()
    // Rounded up: a timer of 0.4 ms would fire at once, and spin until the deadline.
    this.#disarm = this.#clock.schedule(Math.max(0, Math.ceil(at - this.#clock.now())), () => {
      this.#disarm = undefined
      if (this.#clock.now() < at) this.set(at)
      else this.#fire()
    })
  }

  cancel(): void {
    this.#disarm?.()
    this.#disarm = undefined
  }
}
