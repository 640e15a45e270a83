/**
 * The state of a schedule in the tree, and the next step that follows: run, wait, or abandon an interrupted run.
 * - Every run that was due up to `since` has been started or skipped.
 * - A `since` far in the future was written while a clock was ahead. The schedule then continues from the present.
 * - `running` is written before a run begins. A new leader that finds it knows that the run was interrupted.
 * - A regular run is due at a whole second, and a triggered one is not.
 */
import { type RunTally, tallyOf } from '../../model/tree/run-tally.ts'
import type { CronTimes } from './cron-times.ts'

/** A run, as others see it. */
export interface ScheduledRun {
  /** When it was due. A triggered run was due when its first attempt began, and never at a whole second. */
  readonly due: Date
  /** 1, or more if it was restarted after an interruption. */
  readonly attempt: number
  readonly began: Date
  /** The name of the process. */
  readonly by: string
}

/** A run of a `Schedule` that has ended, with its outcome. */
export interface EndedRun extends ScheduledRun {
  readonly ended: Date
  /** `interrupted`: its process stopped, died or lost its lease, and no attempt is left or the next run is due. */
  readonly outcome: 'done' | 'failed' | 'interrupted'
  /** The messages of what the job threw and of the errors inside it, in up to 1000 characters. */
  readonly error?: string | undefined
}

/** What `Schedule.state$` emits. */
export interface ScheduleState {
  /** A run whose process has died stays here until another process has taken over. */
  readonly running: ScheduledRun | undefined
  readonly last: EndedRun | undefined
  /** Present if the value comes from a stale state, as on a cut-off instance. The run may have ended since. */
  readonly stale?: true
}

/** Times are ms since 1970, by the clock of the ensemble's leader. */
export interface SavedRun {
  readonly due: number
  readonly attempt: number
  readonly began: number
  readonly by: string
}

interface SavedEnd extends SavedRun, Pick<EndedRun, 'outcome' | 'error'> {
  readonly ended: number
}

export interface SavedState {
  /** `off` while the job is switched off. */
  readonly cron: string
  readonly timeZone: string
  readonly since: number
  readonly running?: SavedRun | undefined
  readonly last?: SavedEnd | undefined
  /** `tally` and `next` are for monitoring, and decide no run. */
  readonly tally?: RunTally
  readonly next?: { readonly since: number; readonly due: number | undefined; readonly off?: true | undefined }
}

/** The saved `cron` of a job that is switched off. */
export const OFF = 'off'

/** `cron` changes only between runs. `next.off` is written at once. */
export function isSwitchedOff(state: SavedState | undefined): boolean {
  return state?.cron === OFF || state?.next?.off === true
}

export function isTriggered({ due }: Pick<SavedRun, 'due'>): boolean {
  return due % 1000 !== 0
}

export interface RunLimits {
  readonly startWithin: number
  readonly attempts: number
  /** A graceful stop does not use up the last attempt. */
  readonly survivesStops: boolean
  readonly waitForCompletion: boolean
}

/**
 * `settle` is a state to save first. `wait` is a time, or undefined if no further run is due.
 * `since` is the one to save with a run.
 */
export type Step =
  | { readonly run: Pick<SavedRun, 'due' | 'attempt'>; readonly since: number }
  | { readonly settle: SavedState }
  | { readonly wait: number | undefined }

/** A timer is never exact. A run that the leader has waited for is on time this long, whatever `startWithin` says. */
export const ON_TIME_MS = 1000
/** After a smaller step back of the clock, the schedule waits for its former time, so that no run repeats (K10). */
const STEP_BACK_MS_MAX = 60_000

/**
 * Several missed runs collapse into the latest, which also replaces an earlier interrupted run.
 * @param missed a run up to `since` that is still due after a change of the expression
 */
export function nextStep(state: SavedState, times: CronTimes, now: number, limits: RunLimits, missed?: number): Step {
  const { since, running, last } = state
  if (since > now + STEP_BACK_MS_MAX) return { settle: { ...interrupted(state, now), since: now } }
  const ended = last?.outcome === 'interrupted' ? undefined : last
  // A run that had to wait for a triggered one is not skipped for that.
  const inTime = (due: number): boolean =>
    ended !== undefined && isTriggered(ended)
      ? now - Math.max(due, ended.ended) <= Math.max(limits.startWithin, ON_TIME_MS)
      : now - due <= limits.startWithin
  const fellInLastRun = (due: number): boolean =>
    limits.waitForCompletion && ended !== undefined && !isTriggered(ended) && due > ended.due && due < ended.ended
  const due = times.latest(since, now) ?? missed
  // The last run can be due again only if it began early, by a clock that was ahead.
  if (due !== undefined && due !== last?.due && inTime(due) && !fellInLastRun(due))
    return { run: { due, attempt: 1 }, since: Math.max(since, due) }
  if (running === undefined) return { wait: times.next(now) }
  if (due === undefined && running.attempt < limits.attempts && inTime(running.due))
    return { run: { due: running.due, attempt: running.attempt + 1 }, since }
  return { settle: interrupted(state, now) }
}

/**
 * The step while a run is asked for. An interrupted run comes before that, and so does a regular one.
 * @param goesFirst the request has waited for a regular run already. A job that is always late would starve it.
 */
export function withRequest(step: Step, state: SavedState, now: number, goesFirst: boolean): Step {
  const { since, running, last } = state
  if ('settle' in step || running !== undefined || ('run' in step && !goesFirst)) return step
  // No two runs have the same `due`.
  const after = last === undefined || last.began > now + STEP_BACK_MS_MAX ? now : Math.max(now, last.began + 1)
  const due = isTriggered({ due: after }) ? after : after + 1
  if (due > now) return { wait: 'wait' in step ? Math.min(due, step.wait ?? due) : due }
  // The runs that were skipped must stay so, although `last` no longer shows why.
  return { run: { due, attempt: 1 }, since: 'run' in step ? since : Math.max(since, now) }
}

/** Records the current run, if any, as interrupted. */
export function interrupted(state: SavedState, now: number): SavedState {
  const { running, last } = state
  // The tally is brought up to date before the run that it may lack is replaced.
  return {
    ...state,
    tally: tallyOf(state),
    running: undefined,
    last: running ? { ...running, ended: now, outcome: 'interrupted' } : last,
  }
}

/** Adds the fields for monitoring. With `next`, a peer needs no cron parser to see that a run is overdue. */
export function monitored(
  state: SavedState,
  times: CronTimes,
  { waitForCompletion }: RunLimits,
  isOff: boolean,
): SavedState {
  const { since, last } = state
  const skippedUntil =
    waitForCompletion && last?.due === since && last.outcome !== 'interrupted' && !isTriggered(last)
      ? last.ended - 1
      : since
  const due = times.next(Math.max(since, skippedUntil))
  // The last run does not repeat after a step back of the clock.
  const next = { since, due: due !== undefined && due === last?.due ? times.next(due) : due }
  return { ...state, tally: tallyOf(state), next: isOff && state.cron !== OFF ? { ...next, off: true } : next }
}

/** Undefined for missing or malformed data. */
export function readState(text: string | undefined): SavedState | undefined {
  try {
    const state = JSON.parse(text ?? 'null') as SavedState | null
    return typeof state?.since === 'number' ? state : undefined
  } catch {
    return undefined
  }
}

export function shownState(state: SavedState | undefined): ScheduleState {
  const { running, last } = state ?? {}
  return {
    running: running && { ...running, due: new Date(running.due), began: new Date(running.began) },
    last: last && { ...last, due: new Date(last.due), began: new Date(last.began), ended: new Date(last.ended) },
  }
}
