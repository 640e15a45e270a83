/** Schedules: which process runs, when, and what interruptions do. Virtual time begins on 2023-11-14, 22:13:20 UTC. */
import { expect } from 'chai'
import { BehaviorSubject, type Observable } from 'rxjs'
import { raw, text } from '../../../../lib/index.ts'
import { Schedule, type ScheduledJob, type ScheduleOptions, type ScheduleState } from '../../../../lib/recipes/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

const HALF_MINUTES = '0,30 * * * * *'
const SECONDS = '* * * * * *'

export const scheduleSuite = suite('Schedule', ({ bench, it, simulated, beforeEach }) => {
  /** Each start of a run: process, time that was due, attempt. */
  let runs: string[]
  let states: ScheduleState[]
  beforeEach(async () => {
    runs = []
    states = []
  })

  const timeOf = (date: Date) => date.toISOString().slice(11, 19)
  const open = async (
    id: number,
    cron: string | Observable<string | undefined> = HALF_MINUTES,
    options: ScheduleOptions = {},
  ) => {
    const zk = await bench.client(id, { codec: raw, onExpiry: 'renew' })
    return Schedule.open(zk, '/schedules/report', cron, { name: `${id}`, ...options })
  }
  const observe = async (id: number) => (await open(id)).state$.subscribe(state => states.push(state))
  const last = () => states.at(-1)?.last
  /** Starts a process that takes part. */
  const start = async (id: number, job: ScheduledJob = () => undefined, cron?: string, options?: ScheduleOptions) => {
    const stop = new AbortController()
    const schedule = await open(id, cron, options)
    const noted: ScheduledJob = run => {
      runs.push(`${id} ${timeOf(run.due)} ${run.attempt}`)
      return job(run)
    }
    const ended = resultOf(schedule.run(noted, { signal: stop.signal }))
    await bench.settle()
    return { ended, stop: () => stop.abort() }
  }
  /** Works until it has to stop. */
  const endless: ScheduledJob = ({ lease }) =>
    new Promise((_, reject) => lease.signal.addEventListener('abort', () => reject(new Error('stopped'))))
  const until = (run: string) => bench.until(() => runs.at(-1) === run)

  it('runs each due time in one process, keeps the outcome, and hands over at a stop', async () => {
    await observe(3)
    const first = await start(1, undefined, SECONDS)
    await start(2, () => Promise.reject(new Error('disk full')), SECONDS)
    await bench.until(() => runs.length >= 2 && last()?.outcome === 'done')
    expect(runs.filter(run => !run.startsWith('1 '))).to.deep.equal([])
    first.stop()
    await bench.until(() => last()?.by === '2')
    expect(last()).to.include({ outcome: 'failed', error: 'disk full' })
    expect(last()!.began).to.be.at.least(last()!.due)
    expect(new Set(runs.map(run => run.split(' ')[1])).size).to.equal(runs.length)
  })

  for (const fault of ['cut', 'kill'] as const)
    it(`stops a run before another process takes over, after a ${fault}`, { faults: [1] }, async () => {
      const signals: AbortSignal[] = []
      const overlaps: boolean[] = []
      const job: ScheduledJob = run => {
        overlaps.push(signals.some(signal => !signal.aborted))
        signals.push(run.lease.signal)
        return endless(run)
      }
      await observe(3)
      for (const id of [1, 2]) await start(id, job, SECONDS)
      await bench.until(() => runs.length === 1)
      bench[fault](1)
      await bench.until(() => runs.length === 2 && last() !== undefined)
      expect(overlaps).to.deep.equal([false, false])
      expect(last()).to.include({ outcome: 'interrupted', by: '1' })
    })

  simulated('runs in one process, on time, and keeps the outcome', async () => {
    await observe(3)
    const job: ScheduledJob = ({ due }) => {
      if (timeOf(due) === '22:14:00') throw new Error('disk full')
    }
    for (const id of [1, 2, 3]) await start(id, job)
    expect(runs).to.deep.equal([])
    await until('1 22:13:30 1')
    await bench.advance(100)
    expect(states.at(-1)!.running).to.equal(undefined)
    expect(last()).to.deep.include({ due: new Date('2023-11-14T22:13:30Z'), attempt: 1, by: '1', outcome: 'done' })
    expect(last()!.began.getTime() - last()!.due.getTime()).to.be.within(0, 50)
    await bench.advance(30_000)
    expect(runs).to.deep.equal(['1 22:13:30 1', '1 22:14:00 1'])
    expect(last()).to.include({ outcome: 'failed', error: 'disk full' })
  })

  simulated('begins a run again when its process dies, up to the limit', async () => {
    await observe(3)
    const hourly = ['15 22 * * *', { attempts: 2 }] as const
    for (const id of [1, 2, 3]) await start(id, endless, ...hourly)
    await until('1 22:15:00 1')
    await bench.advance(100)
    expect(states.at(-1)!.running).to.include({ by: '1', attempt: 1 })
    bench.kill(1)
    await until('2 22:15:00 2')
    await bench.restart(1)
    await bench.advance(5_000)
    bench.kill(2)
    await bench.until(() => last() !== undefined)
    expect(last()).to.include({ outcome: 'interrupted', by: '2', attempt: 2 })
    expect(states.at(-1)!.running).to.equal(undefined)
    expect(runs).to.have.length(2)
  })

  /** A rollout stops each process during the run, and then one comes that finishes it. Resolves with the attempts. */
  const rollOut = async (options: ScheduleOptions) => {
    await observe(3)
    for (let count = 0; count < 4; count++) {
      const process = await start(1, endless, '15 22 * * *', options)
      await (count === 0 ? until('1 22:15:00 1') : bench.advance(1_000))
      process.stop()
      expect(await bench.run(process.ended)).to.equal('undefined')
    }
    await start(2, undefined, '15 22 * * *', options)
    await bench.advance(1_000)
    return runs.map(run => Number(run.at(-1)))
  }

  for (const attempts of [1, 2])
    simulated(`counts a graceful stop as one of ${attempts} attempts`, async () => {
      expect(await rollOut({ attempts })).to.deep.equal([1, 2].slice(0, attempts))
      expect(last()).to.include({ outcome: 'interrupted', by: '1', attempt: attempts })
    })

  simulated('drops no run in a rollout, unless it has the option attempts', async () => {
    expect(await rollOut({})).to.deep.equal([1, 2, 3, 3, 3])
    expect(last()).to.include({ outcome: 'done', by: '2' })
  })

  simulated('keeps the outcome of a job that ends in spite of the stop', async () => {
    await observe(3)
    const job: ScheduledJob = ({ lease }) =>
      new Promise<void>(resolve => lease.signal.addEventListener('abort', () => resolve()))
    const first = await start(1, job)
    await until('1 22:13:30 1')
    first.stop()
    expect(await bench.run(first.ended)).to.equal('undefined')
    await start(2)
    expect(runs).to.have.length(1)
    expect(last()).to.include({ outcome: 'done', by: '1' })
  })

  simulated('runs elsewhere when its process is cut off, which changes nothing any more', async () => {
    await observe(3)
    let finish = (): void => undefined
    await start(
      1,
      () =>
        new Promise<void>(resolve => {
          finish = resolve
        }),
      '15 22 * * *',
    )
    await start(2, endless, '15 22 * * *')
    await until('1 22:15:00 1')
    bench.cut(1)
    await until('2 22:15:00 2')
    bench.heal()
    finish()
    await bench.advance(30_000)
    expect(states.at(-1)!.running).to.include({ by: '2' })
    expect(last()).to.equal(undefined)
    expect(runs).to.have.length(2)
  })

  simulated('runs once for all that was missed, or skips it', async () => {
    const first = await start(1)
    await until('1 22:13:30 1')
    first.stop()
    await bench.advance(100_000)
    const second = await start(2)
    await bench.advance(1_000)
    expect(runs).to.deep.equal(['1 22:13:30 1', '2 22:15:00 1'])
    second.stop()
    await bench.advance(40_000)
    await start(3, undefined, HALF_MINUTES, { startWithin: 5_000 })
    await until('3 22:16:00 1')
    expect(runs).to.have.length(3)
  })

  simulated('never overlaps a run that takes too long', async () => {
    const clock = bench.clockOf(1)
    await start(1, () => new Promise<void>(resolve => clock.schedule(70_000, resolve)))
    await until('1 22:14:30 1')
    expect(runs).to.deep.equal(['1 22:13:30 1', '1 22:14:30 1'])
  })

  simulated('skips what is due during a run, with waitForCompletion', async () => {
    const clock = bench.clockOf(1)
    const slow = () => new Promise<void>(resolve => clock.schedule(70_000, resolve))
    await start(1, slow, HALF_MINUTES, { waitForCompletion: true })
    await bench.until(() => runs.length === 2)
    expect(runs).to.deep.equal(['1 22:13:30 1', '1 22:15:00 1'])
  })

  simulated('counts a changed expression from now on, and survives the loss of its state', async () => {
    const first = await start(1)
    await until('1 22:13:30 1')
    first.stop()
    await bench.advance(50_000)
    const second = await start(2, undefined, '0,10,45 * * * * *')
    await bench.advance(5_000)
    // The run of 22:14:00 is due under both expressions, and that of 22:14:10 is not.
    expect(runs).to.deep.equal(['1 22:13:30 1', '2 22:14:00 1'])
    await until('2 22:14:45 1')

    const zk = await bench.client(3, { codec: text })
    await zk.delete('/schedules/report/state')
    await until('2 22:15:00 1')
    await bench.advance(100)
    second.stop()
    await bench.run(second.ended)
    await zk.set('/schedules/report/state', 'no state')
    await start(3)
    await until('3 22:15:30 1')
  })

  it('follows an observable, which switches it on and off', async () => {
    const cron$ = new BehaviorSubject<string | undefined>(undefined)
    const zk = await bench.client(2, { codec: text })
    const saved: unknown[] = []
    zk.data$('/schedules/report/state').subscribe(({ value }) => saved.push(value && JSON.parse(value).cron))
    const job = (): void => {
      runs.push('run')
      cron$.next(undefined)
    }
    void resultOf((await open(1, cron$)).run(job))
    await bench.until(() => saved.at(-1) === 'off')
    cron$.next(SECONDS)
    await bench.until(() => saved.includes(SECONDS) && saved.at(-1) === 'off' && runs.length > 0)
    expect(runs).to.deep.equal(['run'])
  })

  it('makes a triggered run in the process that leads, and one more for the requests during it', async () => {
    const other = await open(3, '0 0 1 7 *')
    expect(await resultOf(other.trigger())).to.equal('NO_MEMBER')
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>()
    await observe(3)
    for (const id of [1, 2]) await start(id, () => finished, '0 0 1 7 *')
    await other.trigger()
    await bench.until(() => runs.length === 1)
    await Promise.all([other.trigger(), other.trigger()])
    finish()
    await bench.until(() => runs.length === 2 && states.at(-1)?.running === undefined && last() !== undefined)
    await bench.settle()
    expect(runs.map(run => run[0])).to.deep.equal(['1', '1'])
    expect(last()).to.include({ outcome: 'done', by: '1' })
  })

  it('K33: lets trigger wait for its run, through the death of the process that leads', { faults: [1] }, async () => {
    await start(1, endless, '0 0 1 7 *')
    await start(2, undefined, '0 0 1 7 *')
    const ending = (await open(3, '0 0 1 7 *')).trigger({ wait: true })
    await bench.until(() => runs.length === 1)
    bench.kill(1)
    expect(await bench.run(ending)).to.include({ outcome: 'done', by: '2', attempt: 2 })
  })

  it('ends with its client', async () => {
    const zk = await bench.client(1)
    const schedule = await Schedule.open(zk, '/schedules/report', '@daily')
    const ended = resultOf(schedule.run(() => undefined))
    await bench.settle()
    await zk.close()
    expect(await ended).to.equal('undefined')
    expect(await resultOf(schedule.run(() => undefined))).to.equal('CLOSED')
  })

  it('refuses wrong arguments', async () => {
    const zk = await bench.client(1)
    const wrong: [unknown, object?][] = [
      ['61 * * * *'],
      ['* * *'],
      [''],
      [7],
      ['2030-01-01T00:00:00'],
      ['0 0 30 2 *'],
      ['@daily', { timeZone: 'Mars/Base' }],
      ['@daily', { timeZone: 7 }],
      ['@daily', { startWithin: -1 }],
      ['@daily', { startWithin: '1 h' }],
      ['@daily', { attempts: 0 }],
      ['@daily', { name: 7 }],
      ['@daily', { waitForCompletion: 1 }],
      ['@daily', { timeZone: 'UTC+15' }],
      ['0/0 * * * *'],
      ['60/5 * * * *'],
    ]
    for (const [cron, options] of wrong)
      expect(await resultOf(Schedule.open(zk, '/a', cron as string, options)), `${cron}`).to.equal('BAD_ARGUMENTS')
    expect(await resultOf(Schedule.open(zk, 'a', '@daily'))).to.equal('BAD_ARGUMENTS')
    const schedule = await Schedule.open(zk, '/a', '@daily')
    expect(await resultOf(schedule.run('job' as never))).to.equal('BAD_ARGUMENTS')
    expect(await zk.exists('/a')).to.equal(undefined)
  })
})
