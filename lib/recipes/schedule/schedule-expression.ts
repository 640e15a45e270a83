/**
 * The expression of one call of `run` over time, and what a change of it means for the saved state (K20).
 * - A new expression holds from the time at which the leader both leads and has it.
 * - A run from before that time is still made only if the saved expression, the new one, and the one that this process
 *   had at its time all make it due. So a rollout drops no such run, and a change starts no other.
 * - `since` never goes back, so no run repeats while processes have different expressions.
 */
import { hasCode } from '../../model/errors.ts'
import { type CronTimes, cronTimes } from './cron-times.ts'
import { interrupted, isTriggered, OFF, type SavedState } from './schedule-state.ts'

export interface Expression {
  readonly cron: string
  readonly timeZone: string
  readonly times: CronTimes
}

const NEVER_DUE: CronTimes = { next: () => undefined, latest: () => undefined }
const CHANGES_KEPT = 100
/** Two expressions may have no time in common, and each step takes the parser up to a millisecond. */
const SEARCH_STEPS_MAX = 200

/** Throws BAD_ARGUMENTS. @param cron undefined switches the job off */
export function expressionOf(cron: unknown, timeZone: string): Expression {
  if (cron === undefined) return { cron: OFF, timeZone, times: NEVER_DUE }
  return { cron: cron as string, timeZone, times: cronTimes(cron as string, timeZone) }
}

/** Also for a state that is switched off, or that another program has written. */
export function savedTimes({ cron, timeZone }: SavedState): CronTimes {
  try {
    return cronTimes(cron, timeZone)
  } catch (error) {
    if (!hasCode(error, 'BAD_ARGUMENTS')) throw error
    return NEVER_DUE
  }
}

export function isSame(one: Pick<Expression, 'cron' | 'timeZone'>, other: typeof one): boolean {
  return one.cron === other.cron && one.timeZone === other.timeZone
}

/** The times of a process and of the ensemble, in ms. */
export interface Moment {
  /** Bounds of the ensemble's time. */
  readonly now: number
  readonly latest: number
  /** The same moment on the monotonic clock of this process. */
  readonly monotonic: number
  /** When this leadership began, on that clock. */
  readonly leadsSince: number
}

/** A state under the current expression. */
export interface Adopted {
  readonly state: SavedState
  /** The latest run up to `state.since` that is still to be made. The saved state has not started it. */
  readonly missed?: number | undefined
}

export class ScheduleExpression {
  /** Oldest first, with monotonic times. The first has always held. */
  readonly #changes: { readonly at: number; readonly expression: Expression }[]
  #changed = new AbortController()

  constructor(first: Expression) {
    this.#changes = [{ at: Number.NEGATIVE_INFINITY, expression: first }]
  }

  get current(): Expression {
    return this.#changes.at(-1)!.expression
  }

  get isOff(): boolean {
    return this.current.cron === OFF
  }

  /** Aborts at the next change. */
  get changed(): AbortSignal {
    return this.#changed.signal
  }

  set(expression: Expression, monotonic: number): void {
    if (isSame(expression, this.current)) return
    if (this.#changes.push({ at: monotonic, expression }) > CHANGES_KEPT) this.#changes.shift()
    const changed = this.#changed
    this.#changed = new AbortController()
    changed.abort('changed')
  }

  /**
   * Returns `saved` itself unless the expression has changed since that was written.
   * Undefined until the time of the change has surely passed, which takes as long as the bounds are apart.
   */
  adopt(saved: SavedState, { now, latest, monotonic, leadsSince }: Moment): Adopted | undefined {
    const { at: changedAt, expression } = this.#changes.at(-1)!
    const { cron, timeZone, times } = expression
    const inEnsembleTime = (at: number): number => Math.floor(latest - (monotonic - at))
    if (isSame(saved, expression) && inEnsembleTime(changedAt) <= saved.since) return { state: saved }
    const from = inEnsembleTime(Math.max(changedAt, leadsSince))
    if (from > now) return undefined
    const ownAt = (due: number) => this.#changes.findLast(({ at }) => inEnsembleTime(at) < due)?.expression.times
    const former = savedTimes(saved)
    let missed = times.latest(saved.since, from)
    for (let steps = 0; missed !== undefined; steps++) {
      const formerDue = former.latest(saved.since, missed)
      if (formerDue === missed && isDue(ownAt(missed) ?? NEVER_DUE, missed)) break
      const isOver = formerDue === undefined || steps === SEARCH_STEPS_MAX
      missed = isOver ? undefined : times.latest(saved.since, Math.min(formerDue, missed - 1))
    }
    const { running } = saved
    const isKept = running === undefined || (isTriggered(running) ? !this.isOff : isDue(times, running.due))
    const kept = isKept ? saved : interrupted(saved, now)
    return { state: { ...kept, cron, timeZone, since: Math.max(saved.since, from) }, missed }
  }
}

function isDue(times: CronTimes, time: number): boolean {
  return times.next(time - 1) === time
}
