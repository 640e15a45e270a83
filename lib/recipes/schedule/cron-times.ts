/**
 * The due times of a cron expression. croner parses it, and is loaded with the first schedule.
 * Times are ms since 1970 and are passed in, so croner reads no clock.
 */
import { badArguments } from '../../client/values/client-options.js'
import { requirePackage } from '../../model/require-package.js'

export interface CronTimes {
  /** The first time after `since`. Undefined if there is none. */
  next(since: number): number | undefined
  /** The last time after `since` that is not after `now`. Undefined if there is none. */
  latest(since: number, now: number): number | undefined
}

/** Throws BAD_ARGUMENTS for an invalid expression or time zone, and for an expression that is never due. */
export function cronTimes(expression: string, timeZone: string): CronTimes {
  if (!isTimeZone(timeZone))
    throw badArguments(`Schedule: timeZone must be a name such as 'Europe/Berlin', not '${timeZone}'`)
  // An `import()` would let virtual time advance while the file loads.
  const { Cron } = requirePackage('croner')
  const read = () => {
    try {
      return new Cron(expression, { timezone: timeZone, paused: true })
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

function isTimeZone(name: string): boolean {
  try {
    return typeof name === 'string' && Boolean(new Intl.DateTimeFormat('en', { timeZone: name }))
  } catch {
    return false
  }
}
