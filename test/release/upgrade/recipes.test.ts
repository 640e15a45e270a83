/** Counters and schedules of the real code of the former release share their znodes with those of this release. */
import { join } from 'node:path'
import { expect } from 'chai'
import { BehaviorSubject, firstValueFrom, type Observable } from 'rxjs'
import { Counter, type DueRun, Schedule } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { FORMER_RELEASE } from '../former/exceptions.ts'
import { buildRelease, hasCommit } from './releases.ts'

const MINUTE = 60_000

describe('a recipe of the former release', function () {
  this.timeout(120_000)
  const folder = testFolder()
  let former: { Counter: typeof Counter; Schedule: typeof Schedule }
  let ensemble: Ensemble
  before(async function () {
    if (!hasCommit(FORMER_RELEASE)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${FORMER_RELEASE}`)
      this.skip()
    }
    former = (await buildRelease(FORMER_RELEASE, join(folder, 'release'))) as never
  })
  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
  })
  afterEach(() => ensemble.close())

  it('K11: adds to a counter with a ttl, and keeps its mark', async () => {
    const old = new former.Counter(await ensemble.client(1), '/hits', { ttl: MINUTE })
    const own = new Counter(await ensemble.client(1), '/hits', { ttl: MINUTE })
    const withoutTtl = new Counter(await ensemble.client(1), '/hits')
    expect([await own.add(-7), await old.get(), await old.add(10), await own.get()]).to.deep.equal([-7, -7, 3, 3])
    await refused(withoutTtl.add(), 'BAD_ARGUMENTS')
    expect([await own.add(5), await firstValueFrom(old.value$)]).to.deep.equal([8, 8])
    await ensemble.advance(MINUTE + 1000)
    expect([await old.get(), await own.get()]).to.deep.equal([0, 0])
  })

  it('K20: leads a schedule that was off by its own expression, and makes no run of that time', async () => {
    const runs: string[] = []
    /** Time begins at 22:13:20, and each process leads for two minutes. */
    const lead = async (by: string, Kind: typeof Schedule, cron: string | Observable<string | undefined>) => {
      const stop = new AbortController()
      const schedule = await Kind.open(await ensemble.client(1), '/report', cron)
      const running = schedule.run(({ due }) => runs.push(`${by} ${due.getUTCMinutes()}`), { signal: stop.signal })
      await ensemble.advance(2 * MINUTE)
      expect((await firstValueFrom(schedule.state$)).last?.outcome).to.equal('done')
      stop.abort()
      await ensemble.run(running)
    }
    await lead('old', former.Schedule, '* * * * *')
    await lead('own', Schedule, new BehaviorSubject(undefined))
    await lead('old', former.Schedule, '* * * * *')
    await lead('own', Schedule, new BehaviorSubject('* * * * *'))
    expect(runs).to.deep.equal(['old 14', 'old 15', 'old 18', 'old 19', 'own 20', 'own 21'])
  })

  it('K25: repeats a triggered run of this release, and takes a request that waits', async () => {
    const runs: string[] = []
    const dues = new Set<number>()
    const begin = async (by: string, Kind: typeof Schedule, job = (_: DueRun): unknown => undefined) => {
      const stop = new AbortController()
      const schedule = await Kind.open(await ensemble.client(1), '/report', '0 0 1 7 *')
      const note = (run: DueRun) => runs.push(`${by} ${run.attempt}`) && dues.add(run.due.getTime()) && job(run)
      const running = schedule.run(note, { signal: stop.signal })
      await ensemble.advance(1000)
      return () => ensemble.run(Promise.all([running, stop.abort(), ensemble.advance(1000)]))
    }
    const schedule = await Schedule.open(await ensemble.client(1), '/report', '0 0 1 7 *')
    const stopOwn = await begin('own', Schedule, ({ lease }) => lease.lost.then(() => lease.signal.throwIfAborted()))
    const stopOld = await begin('old', former.Schedule)
    await begin('next', Schedule)
    for (let requests = 0; requests < 2; requests++) await schedule.trigger().then(() => ensemble.advance(1000))
    await stopOwn()
    await ensemble.advance(1000)
    await stopOld()
    expect([runs, dues.size]).to.deep.equal([['own 1', 'old 2', 'old 1'], 2])
  })

  it('K33: makes the run that a call of this release waits for, and triggers a leader of this release', async () => {
    const open = async (Kind: typeof Schedule, name: string) =>
      Kind.open(await ensemble.client(1), '/report', '0 0 1 7 *', { name })
    const [old, own] = [await open(former.Schedule, 'old'), await open(Schedule, 'own')]
    const stop = new AbortController()
    let runs = 0
    const running = old.run(() => ++runs === 2 && Promise.reject(new Error('disk full')), { signal: stop.signal })
    await ensemble.advance(1000)
    expect(await own.trigger({ wait: true })).to.include({ outcome: 'done', by: 'old' })
    expect((await refused(own.trigger({ wait: true }), 'JOB_FAILED')).message).to.include('disk full')
    await ensemble.run(Promise.all([running, stop.abort()]))

    const ended = new AbortController()
    const serving = own.run(() => ended.abort(), { signal: ended.signal })
    await ensemble.advance(1000)
    await ensemble.run(Promise.all([old.trigger(), serving]))
  })
})
