/**
 * A cron job that runs in one of many processes.
 * - The processes elect a leader (lead.ts). It runs the job and writes the state, guarded by its lease.
 * - The ensemble's time decides when a run is due, so a wrong clock in one process is harmless.
 * - Runs never overlap, unless a job keeps running after its lease has ended. Fences guard against that.
 */

import { map, type Observable } from 'rxjs'
import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { text } from '../../client/values/codec.ts'
import { hasCode } from '../../model/errors.ts'
import { DAY_MS, TIMER_MS_MAX } from '../../model/timing.ts'
import { joinPath } from '../../model/tree/path.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { isObservable, refuseGenerator } from '../../platform/returned-work.ts'
import { onAbort } from '../../platform/waits.ts'
import { InUse } from '../in-use.ts'
import type { Lease } from '../lease/lease.ts'
import { aclOption, checkNames, contenderName, type RecipeOptions } from '../lease/recipe-options.ts'
import { checkWait, sleep, type WaitOptions } from '../lease/scope.ts'
import { markStale } from '../lease/wait-queue-view.ts'
import { type AnyClient, textOrNothing } from '../lease/znodes.ts'
import { electionAt, leadIn } from '../locks/lead.ts'
import { endsByStop, untilClosed } from '../work/graceful-stop.ts'
import { followOption } from '../work/live-option.ts'
import { cronTimes } from './cron-times.ts'
import { LeadershipEnd } from './leadership-end.ts'
import { expressionOf, ScheduleExpression } from './schedule-expression.ts'
import type { ScheduledJob } from './schedule-job.ts'
import { ScheduleLeader } from './schedule-leader.ts'
import { type EndedRun, readState, type ScheduleState, shownState } from './schedule-state.ts'
import { READS_REQUESTS, requestRun, type TriggerOptions } from './schedule-trigger.ts'

/** Options of `Schedule.open`. */
export interface ScheduleOptions extends RecipeOptions {
  /** The time zone of the expression, such as `Europe/Berlin` or `UTC+5:30`. @default 'UTC' */
  readonly timeZone?: string | undefined
  /**
   * In ms, from 0. A run that was missed because no process was up starts late, or is skipped after this time.
   * Several missed runs collapse into the latest. With 0, only runs that a process has waited for start.
   * @default no limit
   */
  readonly startWithin?: number | undefined
  /**
   * How many times a run may begin if its process stops, dies or is disconnected. With 1, no run is repeated.
   * In a fleet with a store, each run first waits until the store has its attempt.
   * @default 3, and a graceful stop does not use up the last one, so a rollout cannot drop a run
   */
  readonly attempts?: number | undefined
  /** Skips the runs that are due while the job runs. @default false: the latest of them follows at once */
  readonly waitForCompletion?: boolean | undefined
  /**
   * The longest time of a run, in ms from 1. The run then has the outcome `failed`, and its lease ends. The next run
   * has a higher fence, and does not wait for a job that ignores `lease.signal`.
   * @default no limit
   */
  readonly runTimeoutMs?: number | undefined
}

type Contending = RecipeOptions & { readonly name: string }

interface Times {
  readonly cron: string | Observable<string | undefined>
  readonly timeZone: string
}

/** A call of `run`. */
interface Job extends Times {
  readonly job: ScheduledJob
  readonly name: string | undefined
  readonly signal: AbortSignal | undefined
  /** Set at its first valid value. */
  expression?: ScheduleExpression | undefined
}

const jobs = new InUse<Job>()

/**
 * A cron job that runs in one of many processes.
 *
 * The clock of the ensemble's leader decides what is due. When clocks change, a daily job still runs once a day.
 *
 * If that clock is set back by up to a minute, the schedule waits. After a larger step it continues from the present.
 * It does not repeat its last run then, but an earlier `due` can come again. While the ensemble's time is ahead of the
 * clock, each process uses its own wall clock.
 *
 * @example
 * const nightly = await Schedule.open(zk, '/schedules/report', '0 2 * * *', { timeZone: 'Europe/Berlin' })
 * await nightly.run(({ due, lease }) => report(due, { signal: lease.signal, fence: lease.fence }), {
 *   signal: zk.signal,
 * })
 */
export class Schedule {
  /** The znode of the schedule. */
  readonly path: string
  readonly #zk: Client<string>
  readonly #leader: ScheduleLeader
  readonly #options: Contending
  readonly #times: Times

  private constructor(zk: AnyClient, path: string, options: Contending, times: Times, leader: ScheduleLeader) {
    if (!(leader instanceof ScheduleLeader))
      throw badArguments('Schedule: call `await Schedule.open(…)` instead of `new Schedule(…)`')
    this.#zk = zk.withCodec(text)
    this.path = path
    this.#options = options
    this.#times = times
    this.#leader = leader
  }

  /**
   * Whether a schedule accepts this value as its expression. With it, a schema refuses a wrong setting when it is set.
   *
   * @example const schema = z.object({ cron: z.string().refine(Schedule.isExpression, 'is no cron expression') })
   */
  static isExpression(value: unknown): boolean {
    try {
      return Boolean(cronTimes(value as string, 'UTC'))
    } catch (error) {
      if (!hasCode(error, 'BAD_ARGUMENTS')) throw error
      return false
    }
  }

  /**
   * Parses the expression, and writes nothing. Rejects with BAD_ARGUMENTS.
   *
   * @param path of the schedule. It is created on demand, and never deleted.
   * @param cron minute, hour, day of month, month, day of week; six fields begin with the second. Also `@daily` and the
   * like. The expression of the process that leads holds. A change neither starts nor repeats a run, and a missed or
   * interrupted run is still made if it is due under both expressions.
   *
   * It may be an observable, such as a setting, to which `run` subscribes. The value `undefined` switches the job off.
   * An invalid value or an error is logged, and the last valid value stays. The process takes part from its first one.
   * @example await Schedule.open(zk, '/schedules/report', config.value$.pipe(map(({ cron }) => cron)))
   */
  static async open(
    zk: AnyClient,
    path: string,
    cron: string | Observable<string | undefined>,
    options: ScheduleOptions = {},
  ): Promise<Schedule> {
    const name = contenderName(zk, 'Schedule', path, options, [
      'timeZone',
      'startWithin',
      'attempts',
      'waitForCompletion',
      'runTimeoutMs',
    ])
    const {
      timeZone = 'UTC',
      startWithin = Number.POSITIVE_INFINITY,
      attempts = 3,
      waitForCompletion = false,
      runTimeoutMs,
    } = options
    if (typeof startWithin !== 'number' || !(startWithin >= 0))
      throw badArguments('Schedule: startWithin must be a number of ms from 0', path)
    if (!Number.isInteger(attempts) || attempts < 1)
      throw badArguments('Schedule: attempts must be a whole number from 1', path)
    if (typeof waitForCompletion !== 'boolean')
      throw badArguments('Schedule: waitForCompletion must be true or false', path)
    if (runTimeoutMs !== undefined && !isWhole(runTimeoutMs, 1, TIMER_MS_MAX))
      throw badArguments(`Schedule: runTimeoutMs must be a whole number from 1 to ${TIMER_MS_MAX}`, path)
    const acl = aclOption('Schedule', options)
    // For an observable, this checks only the time zone.
    cronTimes(isObservable(cron) ? '@daily' : cron, timeZone)
    const limits = { startWithin, attempts, survivesStops: options.attempts === undefined, waitForCompletion }
    const leader = new ScheduleLeader({ zk, path, name, acl, limits, runTimeoutMs })
    return new Schedule(zk, path, { name, acl }, { cron, timeZone }, leader)
  }

  /**
   * Runs the job whenever it is due and this process leads. An error of the job is logged, and is the outcome.
   * After `signal` has aborted, a running job gets time to finish, 4 s by default, and then `lease.signal` aborts. If
   * the job throws during the stop, another process makes the next attempt. The call resolves when the job has ended.
   *
   * It also resolves if the client or its peer is closed before `signal` aborts. A running job then gets no time to
   * finish, and the call does not wait for it.
   *
   * Rejects with CLOSED if the client was already closed or its peer fails, and with SESSION_EXPIRED and NO_AUTH.
   * `timeout` limits each wait for the leadership, as in `lead`. Rejects with BAD_ARGUMENTS while this client runs
   * another job at the same path. If an observable expression ends without a valid value, so does the call.
   *
   * If the job returns an observable, the run lasts until that completes. A lost lease, `runTimeoutMs` and the end of
   * the client unsubscribe from it.
   *
   * @example await nightly.run(({ due }) => report(due), { signal: zk.signal })
   */
  run(job: ScheduledJob, options: WaitOptions = {}): Promise<void> {
    return this.#leader.activity.of(this.#run(job, options), options?.signal)
  }

  async #run(job: ScheduledJob, options: WaitOptions): Promise<void> {
    checkNames('run', options, ['signal', 'timeout'])
    const { signal, timeout } = options
    if (typeof job !== 'function') throw badArguments('run: job must be a function', this.path)
    refuseGenerator('run', job, this.path)
    checkWait('run', signal, timeout)
    if (signal?.aborted) return
    const { name, acl } = this.#options
    const own: Job = { ...this.#times, job, name, signal }
    const withdraw = this.#register(own)
    const election = electionAt(joinPath(this.path, 'leader'), acl, READS_REQUESTS)
    const ended = new AbortController()
    const end = new LeadershipEnd(signal)
    const runJobs = async (): Promise<void> => {
      const expression = await this.#follow(signal, ended.signal)
      own.expression = expression
      while (expression !== undefined && !signal?.aborted) {
        const serve = (lease: Lease) => this.#leader.serve(lease, { job, expression, signal, end })
        await leadIn(this.#zk, election, name, serve, { signal: end.signal, timeout })
      }
    }
    const internals = internalsOf(this.#zk)
    const site = { what: 'the stop of a schedule', path: this.path }
    try {
      await untilClosed(internals, site, signal, runJobs)
    } catch (error) {
      if (!endsByStop(internals, site, signal, error)) throw error
    } finally {
      end.close()
      ended.abort('ended')
      withdraw()
    }
  }

  /**
   * Asks for one run now, and waits for its end, also through a change of the process that leads. Resolves with that
   * run if its job has returned. The call without `wait` says when the run begins, and has further errors.
   *
   * Rejects with JOB_FAILED if the job has thrown, or was interrupted and is not repeated. Rejects with SCHEDULE_OFF if
   * the job is switched off before the run, and with OUTCOME_LOST if later runs have overwritten the outcome before
   * this process could read it. The schedule's own job gets BAD_ARGUMENTS, because it would wait for itself.
   * `timeout` has no default. It and `signal` end only the wait, and the run is still made.
   *
   * @example const { began, ended } = await nightly.trigger({ wait: true, timeout: 600_000 })
   */
  trigger(options: TriggerOptions & { readonly wait: true }): Promise<EndedRun>
  /**
   * Asks for one run now, in whichever process leads. Resolves when the request is stored. It waits for the run only
   * with `wait: true`. This process need not run the job.
   * - The run overlaps no other. All requests during a run share one further run.
   * - Its `due` is when it begins, and never a whole second, so it equals that of no regular run.
   * - If a regular run becomes due during it, that one starts afterwards, whatever `startWithin` and
   *   `waitForCompletion` say. If several become due, only the last one starts.
   * - A request outlasts a change of the leader. It is dropped only if the job is switched off before its run.
   *
   * Rejects with SCHEDULE_OFF while the job is switched off, with NO_MEMBER if no process runs it, and with NO_AUTH
   * without the right to create below `path`. After OPERATION_TIMEOUT or ABORTED, `error.outcome` says whether the run
   * may still be made.
   *
   * @example await nightly.trigger({ timeout: 5_000 })
   */
  trigger(options?: TriggerOptions): Promise<void>
  trigger(options: TriggerOptions = {}): Promise<unknown> {
    const isOnHere = (): boolean | undefined => {
      const job = jobs.get(this.#zk, this.path)
      return job === undefined || job.signal?.aborted ? undefined : !job.expression?.isOff
    }
    return requestRun({ zk: this.#zk, path: this.path, acl: this.#options.acl }, options, isOnHere)
  }

  /**
   * Only one job of a path ever runs. A test may let one client stand for several processes, which then have the same
   * expression, and the same function or their own names.
   */
  #register(own: Job): () => void {
    const other = jobs.get(this.#zk, this.path)
    if (other !== undefined && !other.signal?.aborted) {
      // Each instance makes its own observable of a setting, so two of them cannot be compared.
      const mayBeSame = other.name !== own.name && isObservable(other.cron) && isObservable(own.cron)
      const hasSameTimes = (mayBeSame || other.cron === own.cron) && other.timeZone === own.timeZone
      if (!hasSameTimes || (other.job !== own.job && other.name === own.name))
        throw badArguments(`run: this client already runs a job at ${this.path}. Give each job its own path`, this.path)
    }
    return jobs.offer(this.#zk, this.path, own)
  }

  /** Resolves at the first valid value, or with undefined if the signal aborts before. Follows it until `ended`. */
  async #follow(signal: AbortSignal | undefined, ended: AbortSignal): Promise<ScheduleExpression | undefined> {
    const internals = internalsOf(this.#zk)
    const { cron, timeZone } = this.#times
    const woken = new AbortController()
    let expression: ScheduleExpression | undefined
    let failure: { readonly error: unknown } | undefined
    const unsubscribe = followOption(internals, cron, {
      what: 'the expression of a schedule',
      path: this.path,
      check: value => expressionOf(value, timeZone),
      next: value => {
        expression ??= new ScheduleExpression(value)
        expression.set(value, internals.clock.now())
        woken.abort('valid')
      },
      fail: error => {
        failure = { error }
        woken.abort('failed')
      },
    })
    onAbort(ended, unsubscribe)
    if (signal)
      onAbort(
        ended,
        onAbort(signal, () => woken.abort('aborted')),
      )
    while (!woken.signal.aborted && !signal?.aborted) {
      await sleep(internals, DAY_MS, woken.signal)
      // It rejects if the client has ended.
      await internals.nextSession({ signal })
    }
    if (failure && !signal?.aborted) throw failure.error
    return expression
  }

  /**
   * The current run and the last one with its outcome, now and after every change. Ends as the client's streams end.
   *
   * @example nightly.state$.subscribe(({ last }) => last?.outcome === 'failed' && alert(last.error))
   */
  get state$(): Observable<ScheduleState> {
    const { data$ } = this.#zk.at(joinPath(this.path, 'state'), textOrNothing)
    return data$.pipe(map(({ value, stale }) => markStale(shownState(readState(value)), stale)))
  }
}
