/** Ends a run in which one step takes too long, as with a server that hangs. */

export class Watchdog {
  readonly #limitMs: number
  #step = 'the first step'
  #timer: NodeJS.Timeout | undefined

  constructor(limitMs: number) {
    this.#limitMs = limitMs
  }

  /** Restarts the time limit. */
  begins(step: string): void {
    this.#step = step
    this.#timer?.refresh()
  }

  /** As `work`, but rejects with the name of a step that takes longer than the limit. */
  async over<T>(work: Promise<T>): Promise<T> {
    const late = new Promise<never>((_, reject) => {
      const end = () => reject(new Error(`no end after ${this.#limitMs / 1000} s of: ${this.#step}`))
      this.#timer = setTimeout(end, this.#limitMs)
    })
    try {
      return await Promise.race([work, late])
    } finally {
      clearTimeout(this.#timer)
      this.#timer = undefined
    }
  }
}
