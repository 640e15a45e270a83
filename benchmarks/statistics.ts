/** Medians of rounds, and the interval of a ratio. Latencies go through the histogram of `vivarium bench`. */
import { Latencies, QUANTILES } from '../lib/cli/bench/latencies.ts'

export { QUANTILES }

function recorded(times: readonly number[]): Latencies {
  const latencies = new Latencies()
  for (const ms of times) latencies.record(ms)
  return latencies
}

/** Of times in ms, to three digits. `NaN` without any. */
export function quantile(times: readonly number[], q: number): number {
  return recorded(times).at(q)
}

/** The mean of the middle two, if there are two. */
export function median(values: readonly number[]): number {
  const sorted = Float64Array.from(values).sort()
  const middle = sorted.length >> 1
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
}

/** The times at each of `QUANTILES`. */
export function distribution(times: readonly number[]): number[] {
  return recorded(times).distribution()
}

/** The median of several rounds at each quantile. */
export function mergeDistributions(rounds: readonly (readonly number[])[]): number[] {
  return QUANTILES.map((_, index) => median(rounds.map(round => round[index]!)))
}

/** The factors of Student's t for an interval of 95 %, by the number of values less one. */
const T95 = [Number.NaN, 12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23]

/**
 * The 95 % confidence interval of the true ratio.
 * @param ratios of pairs that were measured one after the other; two to eleven
 */
export function ratioInterval(ratios: readonly number[]): { readonly low: number; readonly high: number } {
  const logarithms = ratios.map(Math.log)
  const mean = logarithms.reduce((sum, each) => sum + each, 0) / ratios.length
  const variance = logarithms.reduce((sum, each) => sum + (each - mean) ** 2, 0) / (ratios.length - 1)
  const half = T95[ratios.length - 1]! * Math.sqrt(variance / ratios.length)
  return { low: Math.exp(mean - half), high: Math.exp(mean + half) }
}
