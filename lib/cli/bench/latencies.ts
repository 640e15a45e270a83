/** The statistics of latencies, in Node's own histogram. Its memory does not grow with the number of calls. */
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks'

/** The quantiles at which latencies are reported. */
export const QUANTILES = [0, 0.1, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 0.999, 1] as const

const NS_PER_MS = 1e6

export class Latencies {
  readonly #histogram: RecordableHistogram

  /** @param figures the significant digits. Three take about 350 KB, and two 50 KB. */
  constructor(figures = 3) {
    this.#histogram = createHistogram({ figures })
  }

  get count(): number {
    return this.#histogram.count
  }

  record(ms: number): void {
    this.#histogram.record(Math.max(1, Math.round(ms * NS_PER_MS)))
  }

  add(other: Latencies): void {
    this.#histogram.add(other.#histogram)
  }

  /** The time in ms that this share of the calls has not exceeded. NaN without calls. */
  at(quantile: number): number {
    if (this.count === 0) return Number.NaN
    return (quantile === 0 ? this.#histogram.min : this.#histogram.percentile(quantile * 100)) / NS_PER_MS
  }

  /** The times at each of `QUANTILES`. */
  distribution(): number[] {
    return QUANTILES.map(quantile => this.at(quantile))
  }
}
