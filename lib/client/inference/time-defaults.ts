/**
 * Guesses whether a default of a schema is the present time, which a shared write must store.
 * These rules are closed. A default that they misjudge is a row in the manual's limits.
 */
import { isPlainObject } from '../values/frozen.js'
import { tagOf } from './differences.js'

const GIB = 2 ** 30
const DAY_MS = 86_400_000

/** Two reads in a row get the same time. A false alarm only stores a constant default. */
export function mayBeTime(value: unknown): boolean {
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\d|\d:\d\d:\d\d/.test(value)
  if (Array.isArray(value) || isPlainObject(value)) return Object.values(value).some(isTimeInObject)
  return typeof value === 'number' ? value > 1e9 && value % GIB !== 0 : tagOf(value) === 'Date'
}

/**
 * A false alarm stores the object's other defaults too. So a number must be seconds or milliseconds up to the year
 * 2096, and no round size such as 2 GB.
 */
function isTimeInObject(value: unknown): boolean {
  const isLikely = (seconds: number) => seconds > 1e9 && seconds < 4e9 && seconds % 5e8 !== 0
  return mayBeTime(value) && (typeof value !== 'number' || isLikely(value) || isLikely(value / 1000))
}

/** A past day as text is a constant, such as an API version. Beside any other time, there may be a random choice. */
export function hasOnlyPastDays(value: unknown, now: number): boolean {
  if (isPlainObject(value))
    return Object.values(value).every(part => !isTimeInObject(part) || hasOnlyPastDays(part, now))
  return typeof value === 'string' && !value.includes(':') && Date.parse(value.slice(0, 10)) < now - 2 * DAY_MS
}

/** Where each field has its own default, only the times need to be stored. */
export function timesIn(value: unknown): unknown {
  if (!isPlainObject(value)) return value
  const times = Object.entries(value).filter(([, part]) => isTimeInObject(part))
  return Object.fromEntries(times.map(([key, part]) => [key, timesIn(part)]))
}
