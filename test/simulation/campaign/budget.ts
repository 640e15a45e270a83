/**
 * What the whole campaign (`npm run simulate -- --budget`) must have seen.
 * - It needs a number of seeds of each kind, of events and faults, and every required cell of coverage.ts.
 * - seek.ts looks for the cells that are still empty.
 * - It uses all of its processor time, so a faster machine runs more seeds.
 * - It begins at a random seed. `--from` repeats a campaign.
 */
import { randomInt } from 'node:crypto'

export const BUDGET = {
  seeds: 800,
  'seeds with recipes': 200,
  'seeds with changing members': 400,
  events: 12_000_000,
  faults: 60_000,
} as const
/** Of the campaign's processor time. With the other stages of the search, that leaves deployed fleets half of it. */
export const FLEET_SHARE = 0.7
/** This is processor time, because wall time depends on the load of a shared machine. */
export const CPU_MINUTES = 44
/** A campaign that has not seen enough goes on until this, without further fleets, and then fails. */
export const CPU_MINUTES_MAX = 75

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
