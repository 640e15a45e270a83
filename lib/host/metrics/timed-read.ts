/**
 * Asks a source that may hang, such as a disk or another thread. Metrics are needed most when something hangs.
 *
 * - One question is open at a time. Callers share its answer.
 * - A caller waits for a limited time. Nothing of it is kept afterwards.
 */
import type { Clock } from '../../platform/clock.js'

export class PatientRead<T> {
  readonly #clock: Pick<Clock, 'schedule'>
  readonly #waitMs: number
  readonly #ask: () => Promise<T>
  readonly #waiting = new Set<(answer: T | undefined) => void>()
  #isOpen = false

  /** @param ask must not reject. */
  constructor(clock: Pick<Clock, 'schedule'>, waitMs: number, ask: () => Promise<T>) {
    this.#clock = clock
    this.#waitMs = waitMs
    this.#ask = ask
  }

  /** Resolves with undefined if the answer has not come in time. */
  read(): Promise<T | undefined> {
    return new Promise(resolve => {
      const settle = (answer: T | undefined): void => {
        cancel()
        this.#waiting.delete(settle)
        resolve(answer)
      }
      const cancel = this.#clock.schedule(this.#waitMs, () => settle(undefined))
      this.#waiting.add(settle)
      if (this.#isOpen) return
      this.#isOpen = true
      void this.#ask().then(answer => {
        this.#isOpen = false
        for (const waiting of this.#waiting) waiting(answer)
      })
    })
  }
}
