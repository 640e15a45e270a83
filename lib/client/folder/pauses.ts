/** Pauses on the clock of a client. All of them end when the signal aborts. */
import type { ClientClock } from '../../platform/clock.js'

export class Pauses {
  readonly #clock: ClientClock
  readonly #signal: AbortSignal | undefined
  #woken = false
  #end = (): void => undefined

  constructor(clock: ClientClock, signal: AbortSignal | undefined) {
    this.#clock = clock
    this.#signal = signal
  }

  now(): number {
    return this.#clock.now()
  }

  take(ms: number): Promise<void> {
    return this.#begin(ms, () => undefined)
  }

  /** Ends early with `wake()`, also if that was called since the last such pause. */
  async takeUntilWoken(ms: number): Promise<void> {
    if (!this.#woken) await this.#begin(ms, end => (this.#end = end))
    this.#woken = false
  }

  wake(): void {
    this.#woken = true
    this.#end()
  }

  #begin(ms: number, begun: (end: () => void) => void): Promise<void> {
    return new Promise(resolve => {
      const end = (): void => {
        cancel()
        this.#signal?.removeEventListener('abort', end)
        resolve()
      }
      const cancel = this.#clock.schedule(ms, end)
      this.#signal?.addEventListener('abort', end)
      if (this.#signal?.aborted === true) end()
      else begun(end)
    })
  }
}
