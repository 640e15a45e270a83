/**
 * What the whole campaign (`npm run simulate -- --budget`) must have seen.
 * - It needs a number of seeds of each kind, of events and faults, and every required cell of coverage.ts.
 * - seek.ts looks for the cells that are still empty.
 * - The campaign fails if it exceeds its processor time first.
 * - It begins at a random seed. `--from` repeats a campaign.
 */
import { randomInt } from 'node:crypto'

export const BUDGET = {
  seeds: 4000,
  'seeds with recipes': 1000,
  'seeds with changing members': 2000,
  events: 60_000_000,
  faults: 300_000,
} as const
/** Fifteen minutes of two cores. This is processor time, because wall time depends on the load of a shared machine. */
export const CPU_MINUTES = 30
/** No run begins after this. A slow or shared machine needs up to twice the processor time. */
export const CPU_MINUTES_MAX = 75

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

/** A first seed for the campaign: random, and far above the seeds of the gate and those that people try by hand. */
export function freshSeed(): number {
  return randomInt(1_000_000, 2 ** 28)
}
