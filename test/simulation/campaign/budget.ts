/**
 * What the whole campaign (`npm run simulate -- --budget`) must have seen.
 * - It needs a number of seeds of each kind, of events and faults, and every required cell of coverage.ts.
 * - seek.ts looks for the cells that are still empty.
 * - The campaign fails if it exceeds its processor time first.
 * - It begins at a random seed. `--from` repeats a campaign.
 */
import { randomInt } from 'node:crypto'

export const BUDGET = {
  seeds: 1600,
  'seeds with recipes': 400,
  'seeds with changing members': 800,
  events: 24_000_000,
  faults: 120_000,
} as const
/** Of the campaign's processor time. With the other stages of the search, that leaves deployed fleets half of it. */
export const FLEET_SHARE = 0.6
/** This is processor time, because wall time depends on the load of a shared machine. */
export const CPU_MINUTES = 48
/** No run begins after this. A slow or shared machine needs more processor time. */
export const CPU_MINUTES_MAX = 85

/** The events and faults are without those of deployed fleets. */
export type Totals = Readonly<Record<keyof typeof BUDGET, number>>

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
