/** Translates the arguments of Nest's `@Cron` into those of `Schedule.open`. */
import type { Observable } from 'rxjs'
import { badArguments } from '../../client/values/client-options.ts'
import { DAY_MS } from '../../model/timing.ts'
import { isObject, must, optionErrors, throwIfAny, trueOrFalse, wholeNumber } from '../../platform/option-checks.ts'
import { isObservable } from '../../platform/returned-work.ts'
import { cronTimes } from '../../recipes/schedule/cron-times.ts'
import type { ScheduleOptions } from '../../recipes/schedule/schedule.ts'
import { mapOption } from '../../recipes/work/live-option.ts'

/** The options of `@FleetCron`: those of `Schedule`, and the others of `@Cron`. */
export interface FleetCronOptions extends ScheduleOptions {
  /** In place of `timeZone`: minutes ahead of UTC. */
  readonly utcOffset?: number | undefined
  /** This instance does not run the job. @default false */
  readonly disabled?: boolean | undefined
  /** This instance contends for the job this long after its boot, in ms. @default 0 */
  readonly initialDelay?: number | undefined
  /** The name that `@Cron` has for `startWithin`. */
  readonly threshold?: number | undefined
  /** Has no effect: the client keeps the process alive until the application closes. */
  readonly unrefTimeout?: boolean | undefined
}

/** An expression, or the time of a single run as a `Date` or a `DateTime` of Luxon. */
export type CronTime = string | Date | { toJSDate(): Date }

const checks = {
  utcOffset: wholeNumber({ min: -14 * 60, max: 14 * 60 }),
  disabled: trueOrFalse,
  initialDelay: must(value => typeof value === 'number' && value >= 0 && value < 2 ** 31, 'a number of ms from 0'),
  threshold: must(value => typeof value === 'number' && value >= 0, 'a number of ms from 0'),
  unrefTimeout: trueOrFalse,
}

/** @throws BAD_ARGUMENTS */
export function scheduleArguments(
  time: CronTime | Observable<string | undefined>,
  given: FleetCronOptions,
): [cron: string | Observable<string | undefined>, options: ScheduleOptions] {
  const { utcOffset, disabled, initialDelay, threshold, unrefTimeout, ...others } = given
  throwIfAny('', optionErrors({ utcOffset, disabled, initialDelay, threshold, unrefTimeout }, checks), 'BAD_ARGUMENTS')
  if (utcOffset !== undefined && others.timeZone !== undefined)
    throw badArguments('timeZone and utcOffset are both set: remove one')
  const options = { ...others, startWithin: others.startWithin ?? threshold }
  if (isObject(time) && !isObservable(time))
    return [expressionFor('toJSDate' in time ? time.toJSDate() : time), { ...options, timeZone: 'UTC' }]
  const cron = isObservable(time) ? mapOption(time, each => each && cronExpression(each)) : cronExpression(time)
  return [cron, { ...options, timeZone: timeZoneOf(others.timeZone, utcOffset) }]
}

/** If both fields of days are set, either one makes a day due. For `@Cron`, a field with all its days is not set. */
function cronExpression(expression: string): string {
  const fields = String(expression).trim().split(/\s+/)
  if (fields.length !== 5 && fields.length !== 6) return expression
  const [dayOfMonth, month, dayOfWeek] = fields.splice(-3)
  if (dayOfMonth === '*' || dayOfWeek === '*') return expression
  if (isDaily(`0 0 ${dayOfMonth} * *`)) return [...fields, '*', month, dayOfWeek].join(' ')
  return isDaily(`0 0 * * ${dayOfWeek}`) ? [...fields, dayOfMonth, month, '*'].join(' ') : expression
}

function isDaily(expression: string): boolean {
  try {
    const { next } = cronTimes(expression, 'UTC')
    return Array.from({ length: 31 }, (_, day) => day * DAY_MS).every(time => next(time) === time + DAY_MS)
  } catch {
    // `Schedule.open` refuses the whole expression.
    return false
  }
}

/** The seventh field is the year. */
function expressionFor(date: Date): string {
  if (typeof date.getTime !== 'function' || Number.isNaN(date.getTime()))
    throw badArguments('the time must be a cron expression or a valid date')
  const due = new Date(Math.ceil(date.getTime() / 1000) * 1000)
  const time = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()}`
  return `${time} ${due.getUTCDate()} ${due.getUTCMonth() + 1} * ${due.getUTCFullYear()}`
}

function timeZoneOf(name: string | undefined, utcOffset: number | undefined): string | undefined {
  if (utcOffset === undefined) {
    // Luxon's names for the zone of the process.
    return /^(?:local|system|default)$/i.test(name ?? '') ? Intl.DateTimeFormat().resolvedOptions().timeZone : name
  }
  const minutes = Math.abs(utcOffset)
  return `UTC${utcOffset < 0 ? '-' : '+'}${Math.floor(minutes / 60)}:${`${minutes % 60}`.padStart(2, '0')}`
}
