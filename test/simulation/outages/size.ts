/** How much of each scenario runs, and the ensembles that it runs in. */
import type { OutageOptions } from './outage.ts'

export interface Size {
  /** The seeds of a scenario that measures times. */
  readonly trials: number
  /** The seeds of each other scenario. */
  readonly seeds: number
  /** How many leaders of one ensemble freeze in a row. */
  readonly freezes: number
  /** How long noise lasts. Other lasting troubles take a fifth of that. */
  readonly noiseMs: number
  /** Whether a scenario runs in every setting. Otherwise its variants take the settings in turn. */
  readonly crossed: boolean
}

export const quick: Size = { trials: 2, seeds: 1, freezes: 10, noiseMs: 60_000, crossed: false }
export const full: Size = { trials: 50, seeds: 3, freezes: 50, noiseMs: 30 * 60_000, crossed: true }

export type Setting = Pick<OutageOptions, 'voters' | 'observers' | 'writers'>

export const settings: readonly Setting[] = [
  { voters: 3, observers: 0, writers: 'all' },
  { voters: 5, observers: 0, writers: 'one follower' },
  { voters: 3, observers: 1, writers: 'one observer' },
  { voters: 3, observers: 0, writers: 'none' },
  { voters: 5, observers: 2, writers: 'all' },
  { voters: 3, observers: 0, writers: 'one follower' },
  { voters: 5, observers: 1, writers: 'one observer' },
  { voters: 5, observers: 1, writers: 'none' },
]

/** The first settings have every kind of writer. */
const FIRST_SETTINGS = 4

export function describeSetting({ voters, observers, writers }: Setting): string {
  const members = observers === 0 ? `${voters} voters` : `${voters} voters and ${observers} observing`
  return writers === 'none' ? `${members}, idle` : `${members}, writes at ${writers}`
}

/** Each variant of a scenario with the settings that it runs in. */
export function combined<T>({ crossed }: Size, variants: Readonly<Record<string, T>>, among = settings) {
  return Object.entries(variants).flatMap(([name, variant], index, { length }) =>
    among
      .filter((_, at) => crossed || (at < Math.max(length, FIRST_SETTINGS) && at % length === index))
      .map(setting => ({ name, variant, setting })),
  )
}

export function seedsUpTo(last: number): number[] {
  return Array.from({ length: last }, (_, index) => index + 1)
}
