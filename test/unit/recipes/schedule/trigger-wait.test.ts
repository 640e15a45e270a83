/** `Schedule.trigger({ wait: true })`. Time begins at 22:13:20 UTC. */
import { expect } from 'chai'
import { BehaviorSubject, type Observable } from 'rxjs'
import { Client } from '../../../../lib/client/client.ts'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { ZooKeeperError } from '../../../../lib/index.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { Schedule, type ScheduledJob, type ScheduleOptions } from '../../../../lib/recipes/index.ts'
import { StateWriter } from '../../../../lib/recipes/schedule/state-writer.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

const PATH = '/report'
const YEARLY = '0 0 1 7 *'

describe('K33: a trigger that waits', () => {
  let ensemble: Ensemble
  let zk: Client
  let remote: Schedule
  /** Of each call of a job. */
  let dues: number[]
  let undos: (() => void)[]
  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const untilStopped: ScheduledJob = ({ lease }) => aborted(lease.signal).then(() => lease.signal.throwIfAborted())

  async function begin(job: ScheduledJob, cron: string | Observable<string | undefined>, options?: ScheduleOptions) {
    const stop = new AbortController()
    const schedule = await Schedule.open(await ensemble.client(1), PATH, cron, options)
    const running = resultOf(schedule.run(run => dues.push(run.due.getTime()) && job(run), { signal: stop.signal }))
    await ensemble.advance(100)
    return { schedule, abort: () => stop.abort(), stop: () => ensemble.run(Promise.all([running, stop.abort()])) }
  }

  /** The caller of `remote` reads nothing after its request, until the returned function is called. */
  function freezeCaller(): () => void {
    const { promise: thawed, resolve: thaw } = Promise.withResolvers<void>()
    const undo = replaceMethod(Client.prototype, 'multiRead', multiRead => {
      return async function (this: Client, ...given: Parameters<Client['multiRead']>) {
        if (!given[1]?.fresh) await thawed
        return multiRead.apply(this, given)
      } as typeof multiRead
    })
    undos.push(undo)
    return thaw
  }

  /** Begins a call, whose promise can be awaited later. */
  async function ask(options = {}) {
    const ending = remote.trigger({ wait: true, ...options })
    ending.catch(() => undefined)
    await ensemble.advance(100)
    return { end: () => ensemble.run(ending) }
  }

  beforeEach(async () => {
    ;[dues, undos] = [[], []]
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1)
    remote = await Schedule.open(zk, PATH, YEARLY)
  })
  afterEach(() => {
    for (const undo of undos.reverse()) undo()
    return ensemble.close()
  })

  it('ends with its run, however long that takes, and fails with its error', async () => {
    await begin(() => (dues.length === 1 ? sleep(600_000) : Promise.reject(new Error('disk full'))), YEARLY)
    const { due, began, ended, outcome } = await remote.trigger({ wait: true })
    expect([due.getTime(), Number(ended) - Number(began), outcome]).to.deep.equal([dues[0], 600_000, 'done'])
    expect((await refused(remote.trigger({ wait: true }), 'JOB_FAILED')).message).to.include('disk full')
  })

  it('reports neither the run that it has found, nor a regular one that goes first', async () => {
    await begin(({ due }) => sleep(15_000).then(() => dues.length < 3 && Promise.reject(due)), '0,30 * * * * *')
    await remote.trigger()
    await ensemble.advance(100)
    const [first, second] = [await ask(), await ask()]
    expect([Number((await first.end()).due), Number((await second.end()).due)]).to.deep.equal([dues[2], dues[2]])
    expect(dues.map(due => due % 1000 === 0)).to.deep.equal([false, true, false])
  })

  it('gives each of many callers a run that began after its call, although the runs take no time', async () => {
    await begin(() => undefined, '* * * * * *')
    const caller = async (pauseMs: number): Promise<void> => {
      for (let calls = 0; calls < 10; calls++) {
        const before = dues.length
        const { due } = await remote.trigger({ wait: true })
        expect(dues.slice(before)).to.include(due.getTime())
        await sleep(pauseMs)
      }
    }
    await ensemble.run(Promise.all([0, 1, 2, 3, 5].map(caller)))
  })

  it('does not report the run of a request that came between its read and its write', async () => {
    const { schedule } = await begin(() => sleep(1000), YEARLY)
    const undo = replaceMethod(Client.prototype, 'multi', multi => {
      return async function (this: Client, ...given: Parameters<Client['multi']>) {
        undo()
        await schedule.trigger()
        await sleep(100)
        return multi.apply(this, given)
      } as typeof multi
    })
    expect(Number((await remote.trigger({ wait: true })).due)).to.equal(dues[1])
  })

  for (const isApplied of [true, false])
    it(`makes one run after a request without an answer that was ${isApplied ? '' : 'not '}applied`, async () => {
      await begin(() => undefined, YEARLY)
      const undo = replaceMethod(Client.prototype, 'multi', multi => {
        return async function (this: Client, ...given: Parameters<Client['multi']>) {
          undo()
          if (isApplied) await multi.apply(this, given)
          await sleep(500)
          throw new ZooKeeperError('CONNECTION_LOSS', 'no answer', { outcome: 'unknown' })
        } as typeof multi
      })
      const { due } = await remote.trigger({ wait: true })
      await ensemble.advance(1000)
      expect(dues).to.deep.equal([due.getTime()])
    })

  it('A20: shares a request only once the store has what its caller has seen', async () => {
    const { schedule } = await begin(() => sleep(1000), YEARLY)
    await schedule.trigger()
    await ensemble.advance(100)
    await schedule.trigger()
    const lost = new ZooKeeperError('STORAGE_FAILED', 'the store lacks a write that the caller has seen')
    undos.push(replaceMethod(internalsOf(zk).durability, 'stored', () => () => Promise.reject(lost)))
    await refused(remote.trigger({ wait: true }), 'STORAGE_FAILED')
  })

  it('lasts while no process runs the job, for a run that has begun and for one that waits', async () => {
    const first = await begin(untilStopped, YEARLY)
    const [begun, waiting] = [await ask(), await ask()]
    await first.stop()
    await ensemble.advance(180_000)
    expect(await zk.exists(`${PATH}/leader`)).to.equal(undefined)
    await begin(() => sleep(10), YEARLY)
    expect(await begun.end()).to.deep.include({ due: new Date(dues[0]!), attempt: 2 })
    expect(await waiting.end()).to.deep.include({ due: new Date(dues[2]!), attempt: 1 })
  })

  it('fails if its run is interrupted and not repeated', async () => {
    const first = await begin(untilStopped, YEARLY, { attempts: 1 })
    const { end } = await ask()
    await first.stop()
    expect((await refused(end(), 'JOB_FAILED')).message).to.include('interrupted')
  })

  it('follows a request that is put back, because its process stops before the job is called', async () => {
    const first = await begin(() => undefined, YEARLY, { attempts: 1 })
    const undo = replaceMethod(StateWriter.prototype, 'save', save => {
      return function (this: StateWriter, state, deletion) {
        if (deletion) first.abort()
        return save.call(this, state, deletion)
      }
    })
    const { end } = await ask()
    undo()
    expect(dues).to.deep.equal([])
    await begin(() => undefined, YEARLY, { attempts: 1 })
    expect([Number((await end()).due)]).to.deep.equal(dues)
  })

  it('rejects if its request is dropped', async () => {
    const cron$ = new BehaviorSubject<string | undefined>(YEARLY)
    await begin(() => sleep(5000), cron$)
    const [begun, waiting] = [await ask(), await ask()]
    cron$.next(undefined)
    expect((await begun.end()).outcome).to.equal('done')
    expect((await refused(waiting.end(), 'SCHEDULE_OFF')).outcome).to.equal('not-applied')
  })

  it('finds its run after missed states, as long as the state has it', async () => {
    const { schedule } = await begin(() => dues.length > 1 && sleep(5000), YEARLY)
    const thaw = freezeCaller()
    const { end } = await ask()
    await schedule.trigger()
    await ensemble.advance(100)
    thaw()
    expect([Number((await end()).due), dues.length]).to.deep.equal([dues[0], 2])
  })

  for (const later of ['triggered', 'regular'])
    it(`rejects if a ${later} run has overwritten the outcome`, async () => {
      const { schedule } = await begin(() => undefined, later === 'regular' ? '0,30 * * * * *' : YEARLY)
      const thaw = freezeCaller()
      const { end } = await ask()
      if (later === 'triggered') await schedule.trigger()
      await ensemble.advance(15_000)
      thaw()
      expect([(await refused(end(), 'OUTCOME_LOST')).outcome, dues.length]).to.deep.equal(['unknown', 2])
    })

  it('does not take a later run for its dropped one', async () => {
    const cron$ = new BehaviorSubject<string | undefined>(YEARLY)
    const { schedule } = await begin(() => sleep(5000), cron$)
    await schedule.trigger()
    await ensemble.advance(100)
    const thaw = freezeCaller()
    const { end } = await ask()
    cron$.next(undefined)
    await ensemble.advance(10_000)
    cron$.next(YEARLY)
    await schedule.trigger()
    await ensemble.advance(100)
    thaw()
    await refused(end(), 'OUTCOME_LOST')
  })

  it('ends at its limits and with its client, and the run is still made', async () => {
    await begin(() => sleep(5000), YEARLY)
    const stop = new AbortController()
    const calls = [await ask({ timeout: 1000 }), await ask({ signal: stop.signal }), await ask({ timeout: 0 })]
    const last = await ask()
    stop.abort()
    for (const [at, code] of (['OPERATION_TIMEOUT', 'ABORTED', 'OPERATION_TIMEOUT'] as const).entries())
      expect((await refused(calls[at]!.end(), code)).outcome).to.equal('unknown')
    await zk.close()
    expect((await refused(last.end(), 'CLOSED')).outcome).to.equal('unknown')
    await ensemble.advance(20_000)
    expect(dues).to.have.length(2)
  })

  it("is refused in the schedule's own job, but not in another one's, or after that job has ended", async () => {
    const results: string[] = []
    const other = await Schedule.open(zk, '/other', YEARLY)
    void resultOf(other.run(() => undefined))
    const note = async (schedule: Schedule) =>
      results.push(await resultOf(schedule.trigger({ wait: true }).then(() => 'ok')))
    await begin(async () => {
      if (dues.length > 1) return
      await note(remote)
      await note(other)
      void sleep(0).then(() => note(remote))
    }, YEARLY)
    await remote.trigger()
    await ensemble.advance(1000)
    expect([results, dues.length]).to.deep.equal([['BAD_ARGUMENTS', 'ok', 'ok'], 2])
  })
})
