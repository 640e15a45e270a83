/** The stop of `start()` and the functions that recipes are running. */
import { EventEmitter } from 'node:events'
import { expect } from 'chai'
import { defer, firstValueFrom } from 'rxjs'
import { json } from '../../../lib/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import type { StartedClient } from '../../../lib/start/started-client.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { resultOf } from '../../support/peers/observations.ts'
import { startIn } from './virtual-start.ts'

const { Lock, lead, lead$, MultiLock, Partition, Queue, ReadWriteLock, Schedule, Semaphore, untilShutdown } = recipes

type Job = () => Promise<unknown>
type Call = (zk: StartedClient, job: Job, options: { signal?: AbortSignal }) => Promise<unknown>

const calls: Record<string, Call> = {
  'Schedule.run': async (zk, job, options) => (await Schedule.open(zk, '/a', '* * * * * *')).run(job, options),
  'Queue.work': async (zk, job, options) => {
    await new Queue(zk, '/a').put(1)
    return new Queue(zk, '/a').work(job, { ...options, concurrency: 2 })
  },
  'Queue.work with an observable': async (zk, job, options) => {
    await new Queue(zk, '/a').put(1)
    return new Queue(zk, '/a').work(() => defer(job), options)
  },
  'Partition.run': (zk, job, options) => new Partition(zk, '/a', 1).run(job, options),
  lead: (zk, job, options) => lead(zk, '/a', job, options),
  lead$: (zk, job, options) => lead$(zk, '/a', ({ signal }) => defer(() => signal && job()), options).forEach(String),
  'Lock.run': (zk, job, options) => new Lock(zk, '/a').run(job, options),
  'Lock.run with runTimeoutMs': (zk, job, options) => new Lock(zk, '/a').run(job, { ...options, runTimeoutMs: 60_000 }),
  'Lock.run$': (zk, job, options) => new Lock(zk, '/a').run$(() => defer(job), options).forEach(String),
  'ReadWriteLock.run': (zk, job, options) => new ReadWriteLock(zk, '/a').read.run(job, options),
  'MultiLock.run': (zk, job, options) => new MultiLock(zk, ['/a', '/b']).run(job, options),
  'Semaphore.run': (zk, job, options) => new Semaphore(zk, '/a', { permits: 2 }).run(job, options),
}

describe('K31: the stop of start()', () => {
  let ensemble: Ensemble
  let zk: StartedClient
  let lines: string[]
  let signals: EventEmitter
  let begun: number
  const open = () => {
    const warn = (message: string) => void lines.push(message)
    return startIn(ensemble, undefined, { signals, logger: { debug() {}, info() {}, warn, error: warn } })
  }
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
    lines = []
    signals = new EventEmitter()
    begun = 0
    zk = await open()
  })
  afterEach(() => ensemble.close())
  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const counted = (job: Job) => () => {
    begun++
    return job()
  }
  const hang = counted(() => new Promise(() => {}))
  const cut = () => lines.filter(line => line.includes('is cut short')).length

  async function closeMs(close: () => Promise<unknown> = () => zk.close(), jobs = 1): Promise<number> {
    await ensemble.until(() => begun >= jobs)
    const began = ensemble.clock.now()
    const [ms] = await Promise.all([close().then(() => ensemble.clock.now() - began), ensemble.advance(11_000)])
    return ms
  }

  /** The stack does not show that the function awaits the call. */
  async function closesAtOnce(call: Call): Promise<void> {
    const asked = Promise.withResolvers<void>()
    const closed = Promise.withResolvers<void>()
    const job = counted(async () => {
      await asked.promise
      await new Promise(resolve => void zk.close().then(() => resolve(0)))
      closed.resolve()
    })
    void resultOf(call(zk, job, { signal: zk.signal }))
    const close = () => {
      asked.resolve()
      return closed.promise
    }
    expect(await closeMs(close)).to.be.below(200)
    expect(lines).to.deep.equal([])
  }

  async function finishesAfterClose(call: Call): Promise<void> {
    const job = () => {
      void zk.close()
      return sleep(500).then(() => zk.create('/last'))
    }
    expect(await ensemble.run(resultOf(call(zk, job, { signal: zk.signal })))).to.equal('undefined')
    expect(await (await ensemble.client(1)).exists('/last')).to.not.equal(undefined)
  }

  for (const [name, call] of Object.entries(calls))
    describe(`beside ${name}`, () => {
      const isStream = name.endsWith('$')

      it('lets the function finish its writes', async () => {
        const job = counted(() => sleep(500).then(() => zk.create('/last')))
        void resultOf(call(zk, job, { signal: zk.signal }))
        expect(await closeMs()).to.be.within(400, 700)
        expect(await (await ensemble.client(1)).exists('/last')).to.not.equal(undefined)
        expect(lines).to.deep.equal([])
      })

      it('waits 5 s for one that hangs, and logs it', async () => {
        void resultOf(call(zk, hang, { signal: AbortSignal.any([zk.signal]) }))
        expect(await closeMs()).to.be.within(5000, 5200)
        expect(lines.join()).to.include('not ended')
      })

      for (const timeout of [300, 8000])
        it(`keeps the timeout ${timeout} of untilShutdown`, async () => {
          void resultOf(untilShutdown(zk, signal => call(zk, hang, { signal }), { timeout }))
          // These unsubscribe after 5 s.
          const expected = isStream ? Math.min(timeout, 5000) : timeout
          expect(await closeMs()).to.be.within(expected, expected + 200)
        })

      it(`waits ${isStream ? '5 s' : 'no time'} for one that the application has aborted before`, async () => {
        const own = new AbortController()
        void resultOf(call(zk, hang, { signal: own.signal }))
        const close = () => {
          own.abort()
          return zk.close()
        }
        expect(await closeMs(close)).to.be.within(isStream ? 5000 : 0, isStream ? 5200 : 200)
        expect(cut()).to.equal(isStream ? 0 : 1)
      })

      it('waits for one whose signal a listener of the stop aborts', async () => {
        const own = new AbortController()
        zk.signal.addEventListener('abort', () => own.abort())
        const job = counted(() => sleep(500))
        void resultOf(call(zk, job, { signal: own.signal }))
        expect(await closeMs()).to.be.within(400, 700)
      })

      it(
        isStream ? 'lets a function that begins the stop finish' : 'does not wait for a function that closes it',
        () => (isStream ? finishesAfterClose(call) : closesAtOnce(call)),
      )

      it('does not wait for a call whose signal has not aborted', async () => {
        void resultOf(call(zk, hang, { signal: new AbortController().signal }))
        expect(await closeMs()).to.be.below(200)
        // These functions may only be holding their lease.
        expect(cut()).to.equal(/^lead|^Partition/.test(name) ? 0 : 1)
      })
    })

  for (const name of ['Schedule.run', 'Partition.run', 'lead', 'Lock.run'])
    it(`does not wait for ${name} under untilShutdown if its function awaits close()`, async () => {
      const job = counted(async () => {
        await sleep(100)
        await zk.close()
      })
      const ended = resultOf(untilShutdown(zk, signal => calls[name]!(zk, job, { signal })))
      expect(await closeMs(() => ended)).to.be.below(300)
    })

  for (const name of ['Schedule.run', 'Queue.work', 'Partition.run', 'lead', 'Lock.run'])
    it(`does not fail ${name} when its function is left behind and the event loop is empty`, async () => {
      const results: string[] = []
      void resultOf(calls[name]!(zk, hang, { signal: zk.signal })).then(result => results.push(result))
      await closeMs()
      expect([results, cut()]).to.deep.equal([[], 1])
      signals.emit('beforeExit')
      await ensemble.advance(1)
      expect(results).to.deep.equal(/^l/i.test(name) ? [] : ['undefined'])
    })

  it('records the outcome of a run and of an item', async () => {
    const job = counted(() => sleep(1500))
    const queue = new Queue(zk, '/queue')
    await queue.put(1)
    const ended = [calls['Schedule.run']!(zk, job, { signal: zk.signal }), queue.work(job, { signal: zk.signal })]
    await closeMs(undefined, 2)
    await Promise.all(ended)
    const other = await ensemble.client(1, { codec: json })
    const { state$ } = await Schedule.open(other, '/a', '@daily')
    expect((await ensemble.run(firstValueFrom(state$))).last?.outcome).to.equal('done')
    expect(await new Queue(other, '/queue').size()).to.equal(0)
  })

  it('waits for the other functions if one closes the client inside a lock', async () => {
    const queue = new Queue<string>(zk, '/queue')
    await queue.putAll(['slow', 'closes'])
    const { signal } = zk
    const handle = ({ value }: { value: unknown }) =>
      value === 'slow' ? sleep(1000) : new Lock(zk, '/lock').run(() => zk.close(), { signal })
    const ended = resultOf(queue.work(handle, { signal, concurrency: 2 }))
    expect(await closeMs(() => ended, 0)).to.be.within(1000, 1300)
    expect(lines).to.deep.equal([])
  })

  it('gives a job its own time beside an untilShutdown with a short timeout', async () => {
    void untilShutdown(zk, () => new Promise(() => {}), { timeout: 100 })
    const job = counted(() => sleep(1000))
    void resultOf(lead(zk, '/a', job, { signal: zk.signal }))
    expect(await closeMs()).to.be.within(900, 1200)
  })

  describe('during the last attempt of a run that hangs', () => {
    async function rollOut(run: (schedule: recipes.Schedule) => Promise<unknown>, options = {}) {
      const openSchedule = () => Schedule.open(zk, '/nightly', '14 22 * * *', options)
      for (let stops = 1; stops <= 3; stops++) {
        void resultOf(run(await openSchedule()))
        await ensemble.until(() => begun === stops, { timeout: 60_000 })
        await closeMs()
        zk = await open()
      }
      const schedule = await openSchedule()
      void resultOf(schedule.run(() => undefined))
      await ensemble.advance(1000)
      return (await ensemble.run(firstValueFrom(schedule.state$))).last
    }

    it('keeps the run', async () => {
      const last = await rollOut(schedule => schedule.run(hang, { signal: zk.signal }))
      expect(last).to.include({ outcome: 'done', attempt: 3 })
    })

    it('keeps the run of a call without a signal', async () => {
      expect(await rollOut(schedule => schedule.run(hang))).to.include({ outcome: 'done', attempt: 3 })
    })

    it('uses the attempt with the option attempts', async () => {
      const last = await rollOut(schedule => schedule.run(hang, { signal: zk.signal }), { attempts: 3 })
      expect(last).to.include({ outcome: 'interrupted' })
    })

    it('uses the attempt after an uncaught error', async () => {
      const crash = () => {
        process.emit('uncaughtExceptionMonitor', new Error('a bug'), 'uncaughtException')
        return hang()
      }
      expect(await rollOut(schedule => schedule.run(crash, { signal: zk.signal }))).to.include({
        outcome: 'interrupted',
      })
    })
  })
})
