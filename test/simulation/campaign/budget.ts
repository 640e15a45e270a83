/**
 * What the whole campaign (`npm run simulate -- --budget`) must have seen.
 * - It needs a number of seeds of each kind, of events and faults, and every required cell of coverage.ts.
 * - seek.ts looks for the cells that are still empty.
 * - The campaign fails if it exceeds its processor time first.
 * - Equal code gives equal seeds. Changed code gives other seeds.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'

export const BUDGET = {
  seeds: 4000,
  'seeds with recipes': 1000,
  'seeds with changing members': 2000,
  events: 60_000_000,
  faults: 300_000,
} as const
/** Fifteen minutes of two cores. This is processor time, because wall time depends on the load of a shared machine. */
export const CPU_MINUTES = 30
/** No run begins after this. The margin is there because shared caches make processor time longer, too. */
export const CPU_MINUTES_MAX = 45

export interface Totals {
  readonly seeds: number
  readonly 'seeds with recipes': number
  readonly 'seeds with changing members': number
  readonly events: number
  readonly faults: number
}

/** What is missing. Empty when the budget is met. */
export function shortOf(totals: Totals): string[] {
  return (Object.keys(BUDGET) as (keyof Totals)[])
    .filter(each => totals[each] < BUDGET[each])
    .map(each => `${totals[each]} of ${BUDGET[each]} ${each}`)
}

/** Far above the seeds that people try by hand. */
export function firstSeedOf(code: string): number {
  return 1_000_000 + Number.parseInt(code.slice(0, 7), 16)
}

/**
 * Identifies the code that runs: the committed content of `lib` and of the simulation. A change of the documents alone
 * keeps the seeds. Without a repository the date is used.
 */
export function currentCode(): string {
  try {
    const git = (...args: string[]): string =>
      execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
    return createHash('sha256')
      .update(git('rev-parse', 'HEAD:lib', 'HEAD:test/simulation'))
      .digest('hex')
  } catch {
    return Math.floor(Date.now() / 86_400_000)
      .toString(16)
      .padStart(7, '0')
  }
}
