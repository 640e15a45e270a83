/**
 * The due times of a cron expression. croner parses it, and is loaded with the first schedule.
 * Times are ms since 1970 and are passed in, so croner reads no clock.
 */
import { badArguments } from '../../client/values/client-options.ts'
import { requirePackage } from '../../model/require-package.ts'

export interface CronTimes {
  /** The first time after `since`. Undefined if there is none. */
  next(since: number): number | undefined
  /** The last time after `since` that is not after `now`. Undefined if there is none. */
  latest(since: number, now: number): number | undefined
}

/** Throws BAD_ARGUMENTS for an invalid expression or time zone, and for an expression that is never due. */
export function cronTimes(expression: string, timeZone: string): CronTimes {
  const zone = zoneOf(timeZone)
  if (typeof expression !== 'string')
    throw badArguments(`Schedule: a cron expression must be a string, and has the type ${typeof expression}`)
  // An `import()` would let virtual time advance while the file loads.
  const { Cron } = requirePackage('croner')
  const read = () => {
    try {
      return new Cron(standardForm(expression), { ...zone, paused: true })
    } catch (error) {
      const why = error instanceof Error ? error.message.replace(/^\w+: /, '') : error
      throw badArguments(`Schedule: '${expression}' is not a cron expression: ${why}`)
    }
  }
  const cron = read()
  const next = (since: number) => cron.nextRun(new Date(since))?.getTime()
  if (cron.getOnce() !== null) throw badArguments(`Schedule: '${expression}' is a date, not a cron expression`)
  if (next(0) === undefined) throw badArguments(`Schedule: '${expression}' is never due`)
  return {
    next,
    latest(since, now) {
      const first = next(since)
      if (first === undefined || first > now) return undefined
      const last = cron.previousRuns(1, new Date(now + 1))[0]?.getTime() ?? first
      return Math.max(first, last)
    },
  }
}

/** The package `cron`, and so `@Cron` of NestJS, has these beside those of croner. */
const NICKNAMES = new Map([
  ['@secondly', '* * * * * *'],
  ['@minutely', '* * * * *'],
  ['@weekdays', '0 0 * * 1-5'],
  ['@weekends', '0 0 * * 0,6'],
])

/** The lowest and the highest value of each field, from the second to the day of the week. */
const BOUNDS = [
  [0, 59],
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12],
  [0, 7],
] as const

/** Rewrites what that package takes and croner refuses: a step from a value, and a step beyond the field's range. */
function standardForm(expression: string): string {
  const fields = expression.trim().split(/\s+/)
  if (fields.length < 5) return NICKNAMES.get(fields.join().toLowerCase()) ?? expression
  const bounds = BOUNDS.slice(fields.length === 5 ? 1 : 0)
  const rewrite = (part: string, [lowest, highest]: readonly [number, number]): string => {
    const [, from, to, step] = /^(\*|\d+|[a-z]{3})(-\w+)?\/(\d+)$/i.exec(part) ?? []
    if (from === undefined) return part
    if (Number(step) > highest) return from === '*' ? `${lowest}` : from
    return from === '*' || to !== undefined ? part : `${from}-${highest}/${step}`
  }
  return fields
    .map((field, index) => field.replace(/[^,]+/g, part => (bounds[index] ? rewrite(part, bounds[index]) : part)))
    .join(' ')
}

function zoneOf(name: string): { readonly timezone: string } | { readonly utcOffset: number } {
  if (isTimeZone(name)) return { timezone: name }
  const [, sign, hours, minutes = 0] = /^UTC([+-])(0?\d|1[0-4])(?::([0-5]\d))?$/i.exec(name) ?? []
  if (sign !== undefined) return { utcOffset: Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) }
  throw badArguments(`Schedule: timeZone must be a name such as 'Europe/Berlin' or 'UTC+5:30', not '${name}'`)
}

function isTimeZone(name: string): boolean {
  try {
    return typeof name === 'string' && Boolean(new Intl.DateTimeFormat('en', { timeZone: name }))
  } catch {
    return false
  }
}
