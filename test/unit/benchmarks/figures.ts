/** Sample figures for the tests of this folder. */
import type { Figure } from '../../../benchmarks/question.ts'

export function figure(who: Figure['who'], rounds: readonly number[], more: Partial<Figure> = {}): Figure {
  return { id: 'set', what: 'set of 100 bytes', who, unit: '/s', better: 'higher', rounds, ...more }
}

/** All quantiles have the same latency. */
export const latency = (ms: number): Partial<Figure> => ({ latencies: Array(10).fill(ms) })
