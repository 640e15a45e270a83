/** The core's only timer (effect `wakeAt`). At most one timer is armed, and none after `cancel`. */
import { bindContext } from '../platform/async-context.ts'
import type { Clock } from '../platform/clock.ts'

export class Alarm {
  readonly #clock: Pick<Clock, 'now' | 'schedule'>
  readonly #fire: () => void
  /** Each timer sets the next one, so they would retain the context of one request for good. */
  readonly #schedule = bindContext((afterMs: number, callback: () => void) => this.#clock.schedule(afterMs, callback))
  #at = Number.POSITIVE_INFINITY
  /** It is never later than `#at`. */
  #timer: { readonly at: number; readonly wasBroughtForward: boolean; readonly cancel: () => void } | undefined

  constructor(clock: Pick<Clock, 'now' | 'schedule'>, fire: () => void) {
    this.#clock = clock
    this.#fire = fire
  }

  /** Replaces the previous deadline. `at` is in monotonic milliseconds. */
  set(at: number): void {
    this.#at = at
    // Each write of a learner brings the deadline forward, and its commit postpones it again. So such a timer stays.
    // Any other is replaced, or an idle peer would wake up once more for each heartbeat.
    if (this.#timer?.wasBroughtForward && at >= this.#timer.at) return
    const wasBroughtForward = this.#timer !== undefined && at < this.#timer.at
    this.#timer?.cancel()
    // Rounded up: a timer of 0.4 ms would fire at once, and spin until the deadline.
    const cancel = this.#schedule(Math.max(0, Math.ceil(at - this.#clock.now())), () => {
      this.#timer = undefined
      if (this.#clock.now() < this.#at) this.set(this.#at)
      else this.#fire()
    })
    this.#timer = { at, wasBroughtForward, cancel }
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}
