/** `Schedule.trigger`. Time begins at 22:13:20 UTC. */
import { expect } from 'chai'
import { BehaviorSubject, firstValueFrom, type Observable } from 'rxjs'
import { Client } from '../../../../lib/client/client.ts'
import { type ClientOptions, type Logger, Permission, ZooKeeperError } from '../../../../lib/index.ts'
import { logLine } from '../../../../lib/platform/logger.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { Schedule, type ScheduledJob, type ScheduleOptions } from '../../../../lib/recipes/index.ts'
import { withRequest } from '../../../../lib/recipes/schedule/schedule-state.ts'
import { StateWriter } from '../../../../lib/recipes/schedule/state-writer.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

const PATH = '/report'
const YEARLY = '0 0 1 7 *'
/** Due 10 s, 40 s and 70 s after the start. */
const HALF_MINUTES = '0,30 * * * * *'
type Cron = string | Observable<string | undefined>

describe('K25: a triggered run of a schedule', () => {
  let ensemble: Ensemble
  let zk: Client
  let remote: Schedule
  let lines: string[]
  /** `now` for a triggered run, or else the second at which it was due. */
  let runs: string[]
  let dues: number[]
  let undo: (() => void) | undefined
  const write: Logger['warn'] = (message, fields) => void lines.push(logLine(message, fields))
  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const untilStopped: ScheduledJob = ({ lease }) => aborted(lease.signal).then(() => lease.signal.throwIfAborted())
  const slowIfTriggered: ScheduledJob = ({ due }) => due.getUTCMilliseconds() > 0 && sleep(20_000)

  async function begin(cron: Cron, job?: ScheduledJob, options?: ScheduleOptions, client?: ClientOptions) {
    const stop = new AbortController()
    const schedule = await Schedule.open(await ensemble.client(1, client), PATH, cron, options)
    const note: ScheduledJob = run => {
      const { due, attempt } = run
      dues.push(due.getTime())
      runs.push(`${due.getUTCMilliseconds() > 0 ? 'now' : due.getUTCSeconds()}${attempt > 1 ? ' again' : ''}`)
      return job?.(run)
    }
    const running = resultOf(schedule.run(note, { signal: stop.signal }))
    await ensemble.advance(100)
    return { schedule, abort: () => stop.abort(), stop: () => ensemble.run(Promise.all([running, stop.abort()])) }
  }
  const trigger = async (thenMs = 100) => {
    await remote.trigger()
    await ensemble.advance(thenMs)
  }

  beforeEach(async () => {
    ;[lines, runs, dues] = [[], [], []]
    ensemble = await openEnsemble(1, { seed: 1, logger: () => ({ debug() {}, info() {}, warn: write, error: write }) })
    zk = await ensemble.client(1)
    remote = await Schedule.open(zk, PATH, YEARLY)
    lines.length = 0
  })
  afterEach(() => {
    undo?.()
    undo = undefined
    return ensemble.close()
  })

  it('begins at once, has an outcome, and leaves nothing behind', async () => {
    await begin(YEARLY)
    await trigger()
    const { last } = await ensemble.run(firstValueFrom(remote.state$))
    expect([runs, last?.outcome, last?.due.getTime()]).to.deep.equal([['now'], 'done', dues[0]])
    expect(await zk.getChildren(PATH)).to.deep.equal(['leader', 'state'])
    await ensemble.advance(3_600_000)
    expect([runs, lines]).to.deep.equal([['now'], []])
  })

  it('is shared by the requests during a run, and overlaps none', async () => {
    await begin(YEARLY, () => sleep(5000))
    await trigger()
    await Promise.all([remote.trigger(), remote.trigger()])
    await trigger(4000)
    expect(runs).to.deep.equal(['now'])
    await ensemble.advance(60_000)
    expect(runs).to.deep.equal(['now', 'now'])
  })

  it('is due neither at a whole second, nor in the millisecond of the last run', () => {
    const last = { due: 4999, attempt: 1, began: 4999, by: 'a', ended: 4999, outcome: 'done' } as const
    const state = { cron: YEARLY, timeZone: 'UTC', since: 4999, last }
    expect([4999, 5000, 5001].map(now => withRequest({ wait: undefined }, state, now, false))).to.deep.equal([
      { wait: 5001 },
      { wait: 5001 },
      { run: { due: 5001, attempt: 1 }, since: 5001 },
    ])
  })

  it('leaves the regular runs their turn in a burst', async () => {
    const { schedule } = await begin('* * * * * *', () => schedule.trigger())
    await trigger(3000)
    expect(dues.length).to.be.above(100)
    expect(new Set(dues).size).to.equal(dues.length)
    expect(runs.filter(run => run !== 'now')).to.deep.equal(['21', '22', '23'])
  })

  for (const options of [{}, { waitForCompletion: true }, { startWithin: 0 }])
    it(`skips no regular run with ${JSON.stringify(options)}`, async () => {
      await begin(HALF_MINUTES, slowIfTriggered, options)
      await trigger(45_000)
      expect(runs).to.deep.equal(['now', '30', '0'])
    })

  it('starts no run that waitForCompletion has skipped', async () => {
    await begin(HALF_MINUTES, () => runs.length === 1 && sleep(40_000), { waitForCompletion: true })
    await ensemble.advance(20_000)
    await trigger(55_000)
    expect(runs).to.deep.equal(['30', 'now', '30'])
  })

  it('waits for at most one further run of a job that is always late', async () => {
    await begin(HALF_MINUTES, ({ due }) => due.getUTCMilliseconds() === 0 && sleep(35_000))
    await ensemble.advance(20_000)
    await trigger(65_000)
    expect(runs).to.deep.equal(['30', '0', 'now', '30'])
  })

  it('is repeated after an interruption, also under another expression, and before the next request', async () => {
    const first = await begin(YEARLY, untilStopped)
    await trigger()
    await trigger()
    await first.stop()
    await begin('0 0 1 8 *')
    expect(runs).to.deep.equal(['now', 'now again', 'now'])
    expect(dues[1]).to.equal(dues[0])
  })

  it('is kept if its process stops before the job is called', async () => {
    const first = await begin(YEARLY, undefined, { attempts: 1 })
    undo = replaceMethod(StateWriter.prototype, 'save', save => {
      return function (this: StateWriter, state, deletion) {
        if (deletion) first.abort()
        return save.call(this, state, deletion)
      }
    })
    await trigger()
    undo()
    expect(runs).to.deep.equal([])
    await begin(YEARLY, undefined, { attempts: 1 })
    expect(runs).to.deep.equal(['now'])
  })

  for (const isApplied of [true, false])
    it(`runs once after a request without an answer that was ${isApplied ? '' : 'not '}applied`, async () => {
      await begin(YEARLY)
      undo = replaceMethod(Client.prototype, 'create', create => {
        return async function (this: Client, ...given: Parameters<Client['create']>) {
          undo!()
          if (isApplied) await create.apply(this, given)
          await sleep(500)
          throw new ZooKeeperError('CONNECTION_LOSS', 'no answer', { outcome: 'unknown' })
        } as typeof create
      })
      await trigger(1000)
      expect(runs).to.deep.equal(['now'])
    })

  it('is refused, and writes nothing, if no process runs the job', async () => {
    await refused(remote.trigger(), 'NO_MEMBER')
    expect(await zk.exists(PATH)).to.equal(undefined)
    await (await begin(YEARLY)).stop()
    expect((await refused(remote.trigger(), 'NO_MEMBER')).outcome).to.equal('not-applied')
    await begin(YEARLY)
    expect(runs).to.deep.equal([])
  })

  it('is refused while the job is switched off, also during a run, which drops a waiting request', async () => {
    const cron$ = new BehaviorSubject<string | undefined>(undefined)
    const switchTo = (cron: string | undefined) => {
      cron$.next(cron)
      return ensemble.advance(100)
    }
    await begin(cron$, () => sleep(5000))
    await refused(remote.trigger(), 'SCHEDULE_OFF')
    await switchTo(YEARLY)
    await trigger()
    await switchTo(undefined)
    await refused(remote.trigger(), 'SCHEDULE_OFF')
    await switchTo(YEARLY)
    await trigger()
    await switchTo(undefined)
    await ensemble.advance(10_000)
    await switchTo(YEARLY)
    await ensemble.advance(10_000)
    expect([runs, lines.length, lines[0]?.includes('is dropped')]).to.deep.equal([['now'], 1, true])
  })

  it('sees at once what its own process has begun or switched', async () => {
    const cron$ = new BehaviorSubject<string | undefined>(YEARLY)
    const schedule = await Schedule.open(zk, PATH, cron$)
    void resultOf(schedule.run(() => runs.push('now')))
    await remote.trigger()
    await ensemble.advance(100)
    cron$.next(undefined)
    await refused(remote.trigger(), 'SCHEDULE_OFF')
    cron$.next(YEARLY)
    await trigger()
    expect(runs).to.deep.equal(['now', 'now'])
  })

  it('needs the right to create, and a leader that may not delete goes on with the regular runs', async () => {
    const acl = (perms: number) => [{ scheme: 'world', id: 'anyone', perms }]
    await begin(HALF_MINUTES, undefined, undefined, { identities: [] })
    const guest = await Schedule.open(await ensemble.client(1, { identities: [] }), PATH, YEARLY)
    await zk.setAcl(PATH, acl(Permission.READ))
    await refused(guest.trigger(), 'NO_AUTH')
    await trigger(45_000)
    expect([runs, lines.length, lines[0]?.includes('NO_AUTH')]).to.deep.equal([['30', '0'], 1, true])
  })

  it('refuses wrong options', async () => {
    for (const options of [{ timeout: -1 }, { due: 0 }, { wait: 1 }, { wait: true, timeout: -1 }, 7])
      await refused(remote.trigger(options as never), 'BAD_ARGUMENTS')
    await refused(remote.trigger({ signal: AbortSignal.abort() }), 'ABORTED')
  })
})
