/** K30 to K32: what a graceful stop does to an item and to a run, however that stop begins. */
import { expect } from 'chai'
import { BehaviorSubject, firstValueFrom, fromEvent, NEVER, takeUntil } from 'rxjs'
import { type Client, json, ZooKeeperError } from '../../../../lib/index.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { type Lease, Lock, lead, Queue, Schedule, untilShutdown } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { startIn } from '../../start/virtual-start.ts'

type Job = (given: { readonly lease: Pick<Lease, 'signal'> }) => unknown
interface Options {
  readonly signal: AbortSignal
  readonly runTimeoutMs?: number
  /** The option that may be an observable is one. */
  readonly isLive?: boolean
}

describe('a graceful stop', () => {
  let ensemble: Ensemble
  let lines: string[]
  let begun: number
  beforeEach(async () => {
    lines = []
    begun = 0
    const warn = (message: string) => void lines.push(message)
    ensemble = await openEnsemble(1, { logger: () => ({ debug() {}, info() {}, warn, error: warn }) })
  })
  afterEach(() => ensemble.close())

  const now = () => ensemble.clock.now()
  const open = () => ensemble.client<unknown>(1, { codec: json })
  const hang = () => new Promise<never>(() => undefined)
  const sleep = (ms: number, signal?: AbortSignal) =>
    new Promise<void>((resolve, reject) => {
      ensemble.clock.schedule(ms, resolve)
      signal?.addEventListener('abort', () => reject(signal.reason))
    })
  async function reopen(): Promise<Client<unknown>> {
    if (ensemble.peers.get(1)?.status.state !== 'running') await ensemble.restart(1)
    return open()
  }

  const recipes = {
    'an item': {
      async run(zk: Client<unknown>, job: Job, { isLive, ...options }: Options) {
        await new Queue(zk, '/q').putAll([1, 2])
        await new Queue(zk, '/q').work(job, { ...options, concurrency: isLive ? new BehaviorSubject(1) : 1 })
      },
      isDone: async (zk: Client<unknown>) => (await new Queue(zk, '/q').size()) === 1,
    },
    'a run': {
      async run(zk: Client<unknown>, job: Job, { isLive, signal, runTimeoutMs }: Options) {
        const cron = isLive ? new BehaviorSubject('* * * * * *') : '* * * * * *'
        await (await Schedule.open(zk, '/s', cron, { runTimeoutMs })).run(job, { signal })
      },
      async isDone(zk: Client<unknown>) {
        const { last } = await ensemble.run(firstValueFrom((await Schedule.open(zk, '/s', '@daily')).state$))
        expect(last?.outcome).to.not.equal('failed')
        return last?.outcome === 'done'
      },
    },
  }

  type Way = () => Promise<{ zk: Client<unknown>; signal: AbortSignal; stop(): unknown }>
  const closing =
    (make: () => Promise<Client<unknown>>, close: (zk: Client<unknown>) => unknown): Way =>
    async () => {
      const zk = await make()
      return { zk, signal: zk.chroot('/').signal, stop: () => close(zk) }
    }
  const ways = {
    'close() of a client': closing(open, zk => zk.close()),
    'close() of its peer': closing(open, () => ensemble.peers.get(1)!.close()),
    'close() of start()': closing(
      () => startIn(ensemble),
      zk => zk.close(),
    ),
    'close() of a view of start()': closing(
      () => startIn(ensemble),
      zk => zk.chroot('/').close(),
    ),
    'a signal of its own': async () => {
      const own = new AbortController()
      return { zk: await open(), signal: own.signal, stop: () => own.abort() }
    },
  } satisfies Record<string, Way>

  for (const [what, recipe] of Object.entries(recipes))
    describe(`of ${what}`, () => {
      /** Stops when the job has begun. The times count from then. */
      async function stopDuring(way: Way, job: (lease: AbortSignal, stop: AbortSignal) => unknown, options = {}) {
        const { zk, signal, stop } = await way()
        let abortedAt = Number.POSITIVE_INFINITY
        const counted: Job = ({ lease }) => {
          begun++
          lease.signal.addEventListener('abort', () => {
            abortedAt = now()
          })
          return job(lease.signal, signal)
        }
        const ended = resultOf(recipe.run(zk, counted, { signal, ...options }))
        await ensemble.until(() => begun > 0)
        const began = now()
        const [result] = await ensemble.run(Promise.all([ended, stop()]), 30_000)
        const [ms, abortMs] = [now() - began, abortedAt - began]
        return { result, ms, abortMs, isDone: await recipe.isDone(await reopen()) }
      }

      for (const [how, way] of Object.entries(ways)) {
        it(`K30, K31: lets it finish, and begins no other, at ${how}`, async () => {
          const stopped = await stopDuring(way, signal => sleep(3900, signal))
          expect([stopped.result, stopped.isDone, begun, lines]).to.deep.equal(['undefined', true, 1, []])
          expect(stopped.ms).to.be.within(3800, 4100)
        })

        it(`K30: aborts its signal after 4 s, at ${how}`, async () => {
          const stopped = await stopDuring(way, signal => sleep(60_000, signal))
          expect([stopped.result, stopped.isDone, lines]).to.deep.equal(['undefined', false, []])
          expect(stopped.abortMs).to.be.closeTo(4000, 1)
        })
      }

      it('takes a throw for an interruption, and logs none by the signal', async () => {
        const early = (_: AbortSignal, stop: AbortSignal) => aborted(stop).then(() => stop.throwIfAborted())
        const stopped = await stopDuring(ways['close() of a client'], early)
        expect([stopped.result, stopped.isDone, lines]).to.deep.equal(['undefined', false, []])
        expect(stopped.ms).to.be.below(200)
      })

      for (const how of ['close() of a client', 'close() of start()'] as const)
        for (const options of [{ isLive: true }, { runTimeoutMs: 60_000 }])
          it(`resolves if it outlasts ${how}, with ${Object.keys(options)}`, async () => {
            expect((await stopDuring(ways[how], () => sleep(8000), options)).result).to.equal('undefined')
          })

      it('K31: waits 5 s for one that hangs, logs it, and resolves', async () => {
        const { result, ms } = await stopDuring(ways['close() of its peer'], hang)
        expect([result, lines.filter(line => line.includes('is cut short')).length]).to.deep.equal(['undefined', 1])
        expect(ms).to.be.within(5000, 5200)
      })

      it('keeps runTimeoutMs', async () => {
        const own = new AbortController()
        const job: Job = ({ lease }) => {
          own.abort()
          begun = now()
          return aborted(lease.signal)
        }
        await ensemble.run(recipe.run(await open(), job, { signal: own.signal, runTimeoutMs: 1000 }))
        expect(now() - begun).to.be.within(1000, 1200)
      })

      const lost = new ZooKeeperError('LEASE_LOST', 'its session has ended')
      for (const [name, reason] of Object.entries({
        reason: lost,
        cause: new ZooKeeperError('ABORTED', 'of an inner lease', { cause: lost }),
      }))
        it(`K30: aborts at once if the ${name} is a lost lease`, async () => {
          const own = new AbortController()
          const way = async () => ({ zk: await open(), signal: own.signal, stop: () => own.abort(reason) })
          const { abortMs, result } = await stopDuring(way, signal => sleep(1000, signal))
          expect([abortMs, result]).to.deep.equal([0, 'undefined'])
        })

      it('gives it four fifths of the timeout of untilShutdown', async () => {
        const zk = await open()
        const own = new AbortController()
        const job: Job = ({ lease }) => {
          own.abort()
          begun = now()
          return sleep(60_000, lease.signal)
        }
        await ensemble.run(untilShutdown(zk, () => recipe.run(zk, job, { signal: own.signal }), { timeout: 20_000 }))
        expect(now() - begun).to.be.within(16_000, 16_200)
      })

      it('K31: does not wait for one that awaits close()', async () => {
        const zk = await open()
        const job = async () => {
          begun = now()
          await zk.close()
        }
        await ensemble.run(recipe.run(zk, job, { signal: zk.signal }))
        expect([now() - begun < 200, lines]).to.deep.equal([true, []])
      })

      it('K31: waits for one that closes another client', async () => {
        const other = await open()
        const job = () => other.close().then(() => sleep(1000))
        expect((await stopDuring(ways['close() of a client'], job)).isDone).to.equal(true)
      })
    })

  it('resolves if the observable of an option ends with it, before its first value', async () => {
    const zk = await open()
    const { signal } = zk
    const never$ = NEVER.pipe(takeUntil(fromEvent(signal, 'abort')))
    const schedule = await Schedule.open(zk, '/s', never$)
    const ended = [new Queue(zk, '/q').work(hang, { signal, concurrency: never$ }), schedule.run(hang, { signal })]
    await ensemble.advance(100)
    await ensemble.run(Promise.all([zk.close(), ...ended]))
    expect(lines).to.deep.equal([])
  })

  it('K30: begins no item that was claimed together with the one that stops the worker', async () => {
    const queue = new Queue(await open(), '/q', { deliveriesMax: 1 })
    await queue.putAll([1, 2, 3, 4])
    const own = new AbortController()
    await ensemble.run(queue.work(() => own.abort(++begun), { signal: own.signal, concurrency: 4 }))
    expect(begun).to.equal(1)
    await ensemble.run(resultOf(queue.work(() => begun++, { timeout: 1000 })))
    expect([begun, await queue.size()]).to.deep.equal([4, 0])
  })

  it('counts no failure for an item that throws, and does not delay it', async () => {
    const queue = new Queue(await open(), '/q', { attempts: 1 })
    await queue.put(1)
    const own = new AbortController()
    const early = () => {
      own.abort()
      throw new Error('stopping early')
    }
    await ensemble.run(queue.work(early, { signal: own.signal }))
    expect(await queue.take({ timeout: 100 })).to.include({ deliveries: 2, failures: 0 })
  })

  it('aborts lead and Lock.run at once, and they fail', async () => {
    const zk = await open()
    const { signal } = zk
    const work = (lease: Lease) => sleep(60_000, lease.signal)
    const ended = [lead(zk, '/a', work, { signal }), new Lock(zk, '/b').run(work, { signal })].map(resultOf)
    await ensemble.advance(100)
    const began = now()
    await zk.close()
    expect([now() - began < 200, ...(await Promise.all(ended))]).to.deep.equal([true, 'ABORTED', 'ABORTED'])
  })

  it('K31: takes no longer beside idle recipes than without their signal, and adds no listener to the process', async () => {
    const listeners = () => ['SIGTERM', 'SIGINT', 'beforeExit'].map(name => process.listenerCount(name))
    const before = listeners()
    const closeMs = async (hasSignal: boolean): Promise<number> => {
      const zk = await open()
      const signal = hasSignal ? zk.signal : undefined
      void resultOf(new Queue(zk, '/q').work(hang, { signal }))
      void resultOf((await Schedule.open(zk, '/s', '@yearly')).run(hang, { signal }))
      await ensemble.advance(1000)
      const began = now()
      await zk.close()
      expect(listeners()).to.deep.equal(before)
      return now() - began
    }
    // The delays of the virtual disk are random.
    expect(await closeMs(true)).to.be.at.most((await closeMs(false)) + 10)
  })

  it('K32: is not needed to free the slot of a removed item', async () => {
    const queue = new Queue<unknown>(await open(), '/q')
    await queue.putAll(['stuck', 'next'])
    const late = Promise.withResolvers<void>()
    void resultOf(queue.work(({ value }) => (value === 'stuck' ? late.promise : begun++)))
    await ensemble.advance(1000)
    await queue.remove((await queue.items({ status: 'running' }))[0]!, { running: true })
    await ensemble.advance(100)
    expect([begun, await queue.size()]).to.deep.equal([1, 0])
    late.reject(new Error('too late'))
    await ensemble.advance(1)
    expect(lines).to.deep.equal(['the handler of a queue failed'])
  })
})
