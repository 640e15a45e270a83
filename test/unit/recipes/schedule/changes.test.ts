/** K20: a schedule whose expression changes, by an observable or by a rollout. Time begins at 22:13:20 UTC. */
import { expect } from 'chai'
import { BehaviorSubject, EMPTY, map, NEVER, type Observable, Subject, throwError } from 'rxjs'
import * as z from 'zod'
import { type Client, json, type Logger, settings } from '../../../../lib/index.ts'
import { logLine } from '../../../../lib/platform/logger.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { Schedule, type ScheduledJob, type ScheduleOptions } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

const PATH = '/report'
const MINUTE = 60_000
const at = (...minutes: number[]) => `${minutes.join()} 22 * * *`

describe('a change of the expression of a schedule', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let lines: string[]
  /** The minute at which each run was due. */
  let runs: number[]
  let began: number
  const write: Logger['warn'] = (message, fields) => void lines.push(logLine(message, fields))
  const live = (first: string | undefined) => new BehaviorSubject(first)
  const until = (minute: number) => ensemble.advance(began + (minute - 13) * MINUTE - 20_000 - ensemble.clock.now())
  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const untilStopped: ScheduledJob = ({ lease }) => aborted(lease.signal).then(() => lease.signal.throwIfAborted())

  /** Starts a process, and returns the function that stops it. */
  async function begin(cron: string | Observable<string | undefined>, job?: ScheduledJob, options?: ScheduleOptions) {
    const stop = new AbortController()
    const schedule = await Schedule.open(await ensemble.client(1), PATH, cron, options)
    const note: ScheduledJob = run => runs.push(run.due.getUTCMinutes()) && job?.(run)
    const running = resultOf(schedule.run(note, { signal: stop.signal }))
    await ensemble.advance(100)
    return () => ensemble.run(Promise.all([running, stop.abort()]))
  }

  beforeEach(async () => {
    ;[lines, runs] = [[], []]
    ensemble = await openEnsemble(1, { seed: 1, logger: () => ({ debug() {}, info() {}, warn: write, error: write }) })
    began = ensemble.clock.now()
    zk = await ensemble.client(1, { codec: json })
    lines.length = 0
  })
  afterEach(() => ensemble.close())

  it('holds from then on, and starts no earlier run', async () => {
    const cron$ = live(at(14, 30))
    await begin(cron$)
    await until(16.5)
    cron$.next(at(14, 15, 16, 17))
    await until(31)
    expect([runs, lines]).to.deep.equal([[14, 17], []])
  })

  it('switches the job off and on, and monitoring sees no overdue run', async () => {
    const cron$ = live('* * * * *')
    await begin(cron$)
    await until(14.5)
    cron$.next(undefined)
    await until(30.5)
    const metrics = await ensemble.peers.get(1)!.metrics()
    expect(metrics.vivarium_schedule_overdue_seconds.samples.filter(({ value }) => value > 0)).to.deep.equal([])
    cron$.next('* * * * *')
    await until(31.5)
    expect(runs).to.deep.equal([14, 31])
  })

  it('does not interrupt a run, and makes the new run that falls into it', async () => {
    const cron$ = live(at(14))
    await begin(cron$, async ({ lease }) => sleep(3 * MINUTE).then(() => lease.signal.throwIfAborted()))
    await until(15.5)
    cron$.next(at(15, 16))
    await until(25)
    expect([runs, lines]).to.deep.equal([[14, 16], []])
  })

  it('makes no run that was due while a long run hid that the job was off', async () => {
    const cron$ = live(at(14, 15))
    await begin(cron$, () => sleep(3 * MINUTE))
    await until(14.5)
    cron$.next(undefined)
    await until(15.5)
    cron$.next(at(14, 15))
    await until(25)
    expect(runs).to.deep.equal([14])
  })

  it('K20: starts and repeats no run when processes with different values take turns', async () => {
    const stopFirst = await begin(live(at(14, 18)))
    const stopSecond = await begin(live(at(14, 15, 20)))
    await until(16)
    await stopFirst()
    await begin(live(at(14, 18, 22)))
    await until(21)
    await stopSecond()
    await until(23)
    expect(runs).to.deep.equal([14, 20, 22])
  })

  it('keeps the last valid value after an invalid one and after an error, and logs both', async () => {
    const cron$ = new BehaviorSubject<unknown>(at(14, 15, 16))
    await begin(cron$ as Observable<string>)
    for (const [index, wrong] of ['61 * * * *', null].entries()) {
      cron$.next(wrong)
      await until(14.5 + index)
    }
    cron$.error(new Error('the source is broken'))
    await until(17)
    expect(runs).to.deep.equal([14, 15, 16])
    expect(lines.map(line => /61|type object|broken/.test(line) && line.includes('last valid'))).to.deep.equal([
      true,
      true,
      true,
    ])
  })

  it('lets another process lead while it has no valid value, and unsubscribes at its end', async () => {
    const cron$ = new Subject<string>()
    const stop = await begin(cron$)
    cron$.next('wrong')
    const stopOther = await begin(at(14))
    await until(15)
    await stopOther()
    cron$.next(at(16))
    await until(17)
    await stop()
    expect([runs, cron$.observed]).to.deep.equal([[14, 16], false])
  })

  it('ends the wait for a first value with the observable, the signal or the client', async () => {
    const run = async (cron$: Observable<string>, signal?: AbortSignal) =>
      (await Schedule.open(zk, PATH, cron$)).run(() => undefined, { signal })
    await refused(ensemble.run(run(EMPTY)), 'BAD_ARGUMENTS')
    expect(await run(throwError(() => 'broken')).catch(error => error)).to.equal('broken')
    const stop = new AbortController()
    ensemble.clock.schedule(1000, () => stop.abort())
    await ensemble.run(run(NEVER, stop.signal))
    ensemble.clock.schedule(1000, () => void zk.close())
    await ensemble.run(run(NEVER))
    await refused(ensemble.run(run(NEVER)), 'CLOSED')
  })

  it('follows a setting, whose schema tells valid expressions', async () => {
    const schema = z.object({ cron: z.string().refine(Schedule.isExpression) })
    const config = await ensemble.run(settings(zk, '/config', { schema, defaults: { cron: at(14) } }))
    await begin(config.value$.pipe(map(({ cron }) => cron)))
    await zk.create('/config', { cron: at(15) })
    await until(16)
    expect(runs).to.deep.equal([15])
    const values = ['@daily', '', 'off', '0 0 31 2 *', undefined, 5]
    expect(values.filter(Schedule.isExpression)).to.deep.equal(['@daily'])
  })

  describe('by a rollout', () => {
    const cases: [string, next: string, stopsAt: number, startsAt: number, expected: number[], ScheduleOptions?][] = [
      ['repeats an interrupted run that is due under both', at(14, 15), 14.5, 15.5, [14, 14]],
      ['drops an interrupted run that only the former has', at(40), 14.5, 14.6, [14]],
      ['makes a missed run that is due under both', at(14, 15), 13.9, 15.5, [14]],
      ['makes the latest of several', at(14, 16, 17), 13.9, 18.5, [16]],
      ['makes no missed run that only one has', at(15, 17), 13.9, 18.5, []],
      ['keeps to startWithin', at(14, 15), 13.9, 15.5, [], { startWithin: MINUTE }],
      ['compares times, also of another zone', '14 23 * * *', 13.9, 15.5, [14], { timeZone: 'UTC+1' }],
    ]
    for (const [what, next, stopsAt, startsAt, expected, options] of cases)
      it(what, async () => {
        const stopFormer = await begin(at(14, 16, 18), untilStopped)
        await until(stopsAt)
        await stopFormer()
        await until(startsAt)
        const stop = await begin(next, undefined, options)
        await ensemble.advance(5000)
        await stop()
        await begin(next, undefined, options)
        await ensemble.advance(5000)
        expect(runs).to.deep.equal(expected)
      })
  })

  describe('a second job of one client at one path', () => {
    const job = () => undefined
    const run = async (
      cron: string | Observable<string | undefined>,
      work: ScheduledJob,
      signal?: AbortSignal,
      name?: string,
    ) => (await Schedule.open(zk, PATH, cron, { name })).run(work, { signal })

    it('is refused', async () => {
      void resultOf(run(at(14), job))
      await ensemble.advance(100)
      for (const second of [() => run(at(15), job), () => run(at(14), () => 1), () => run(at(15), job, undefined, 'b')])
        expect((await refused(second(), 'BAD_ARGUMENTS')).message).to.include('its own path')
    })

    it('may have an observable of its own, if it has its own name', async () => {
      const note: ScheduledJob = ({ due }) => runs.push(due.getUTCMinutes())
      const ends: unknown[] = []
      for (const name of ['a', 'b']) void resultOf(run(live(at(14)), note, undefined, name)).then(end => ends.push(end))
      await ensemble.advance(100)
      await refused(run(live(at(14)), note, undefined, 'b'), 'BAD_ARGUMENTS')
      await until(15)
      expect([runs, ends]).to.deep.equal([[14], []])
    })

    it('may stand for another process, and may follow a job that stops', async () => {
      const stop = new AbortController()
      const calls = [
        run(at(14), job, stop.signal),
        run(at(14), job, stop.signal),
        run(at(14), () => 1, stop.signal, 'b'),
      ]
      await ensemble.advance(100)
      stop.abort()
      void resultOf(run(at(15), ({ due }) => runs.push(due.getUTCMinutes())))
      await ensemble.run(Promise.all(calls))
      await until(16)
      expect(runs).to.deep.equal([15])
    })
  })
})
