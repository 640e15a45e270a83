/** A steady load: one new znode each period, through each instance in turn. An instance has one write at a time. */
import type { Instance } from './instance.ts'

export interface LoadFigures {
  writes: number
  /** The longest time in which no instance acknowledged a write. */
  stopMs: number
  /** The longest time that one acknowledged write took. */
  slowestMs: number
  /** Errors of instances that the test was not stopping. */
  readonly failures: string[]
}

const nothing = (): LoadFigures => ({ writes: 0, stopMs: 0, slowestMs: 0, failures: [] })

export class Load {
  readonly acknowledged = new Set<string>()
  readonly #busy = new Set<Instance>()
  readonly #timer: NodeJS.Timeout
  #figures = nothing()
  #lastAt: number | undefined
  #sent = 0

  constructor(instances: ReadonlySet<Instance>, periodMs: number) {
    this.#timer = setInterval(() => {
      const free = [...instances].filter(each => each.inService && !this.#busy.has(each))
      if (free.length > 0) void this.#write(free[this.#sent % free.length]!)
    }, periodMs)
  }

  /** The figures since the last call. */
  take(): LoadFigures {
    const figures = this.#figures
    this.#figures = nothing()
    return figures
  }

  close(): void {
    clearInterval(this.#timer)
  }

  async #write(instance: Instance): Promise<void> {
    const order = String(this.#sent++)
    const began = performance.now()
    this.#busy.add(instance)
    try {
      await instance.ask('PUT', `/orders/${order}`)
      const [now, figures] = [performance.now(), this.#figures]
      this.acknowledged.add(order)
      figures.writes++
      figures.stopMs = Math.max(figures.stopMs, now - (this.#lastAt ?? now))
      figures.slowestMs = Math.max(figures.slowestMs, now - began)
      this.#lastAt = now
    } catch (error) {
      if (!instance.ending) this.#figures.failures.push(String(error))
    } finally {
      this.#busy.delete(instance)
    }
  }
}
