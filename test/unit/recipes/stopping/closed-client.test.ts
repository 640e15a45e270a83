/** K30: how `work` and a schedule's `run` end with their client, if their signal has not aborted. */
import { expect } from 'chai'
import { BehaviorSubject, lastValueFrom, NEVER } from 'rxjs'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { type Client, json, ZooKeeperError } from '../../../../lib/index.ts'
import { SHUTDOWN, type Shutdown } from '../../../../lib/platform/shutdown.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { type Lease, Lock, Queue, Schedule } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { startIn } from '../../start/virtual-start.ts'

type Job = (given: { readonly lease: Pick<Lease, 'signal'> }) => unknown
interface Options {
  readonly signal?: AbortSignal
  readonly timeout?: number
  readonly runTimeoutMs?: number
  /** The option that may be an observable is one. */
  readonly isLive?: boolean
}

describe('K30: a recipe whose signal has not aborted', () => {
  let ensemble: Ensemble
  let failures: string[]
  let isObserved: () => boolean
  beforeEach(async () => {
    failures = []
    const warn = (message: string) => void (message.endsWith('failed') && failures.push(message))
    ensemble = await openEnsemble(1, { logger: () => ({ debug() {}, info() {}, warn, error: warn }) })
  })
  afterEach(() => ensemble.close())

  const open = () => ensemble.client<unknown>(1, { codec: json })
  const hang = () => new Promise<never>(() => undefined)
  const obey: Job = ({ lease }) => aborted(lease.signal).then(() => lease.signal.throwIfAborted())
  function option<T>(value: T, isLive = false): T | BehaviorSubject<T> {
    const value$ = new BehaviorSubject(value)
    isObserved = () => value$.observed
    return isLive ? value$ : value
  }

  const recipes = {
    work: (zk: Client<unknown>, job: Job, { isLive, ...options }: Options = {}) =>
      new Queue(zk, '/q').work(job, { ...options, concurrency: option(1, isLive) }),
    run: async (zk: Client<unknown>, job: Job, { isLive, runTimeoutMs, ...options }: Options = {}) =>
      (await Schedule.open(zk, '/s', option('* * * * * *', isLive), { runTimeoutMs })).run(job, options),
  }
  const started = () => startIn(ensemble)
  const ways: Record<string, [() => Promise<Client<unknown>>, (zk: Client<unknown>) => unknown]> = {
    'a client': [open, zk => zk.close()],
    'its peer': [open, () => ensemble.peers.get(1)!.close()],
    'start()': [started, zk => zk.close()],
    'a view of start()': [started, zk => zk.chroot('/').close()],
  }
  const variants: readonly [Job, Options][] = [
    [() => undefined, {}],
    [obey, { signal: new AbortController().signal }],
    [hang, { isLive: true }],
    [hang, { runTimeoutMs: 60_000 }],
    [hang, { timeout: 60_000 }],
  ]

  for (const [name, recipe] of Object.entries(recipes))
    describe(name, () => {
      /** Resolves when the job has begun. */
      async function begin(zk: Client<unknown>, job: Job, options?: Options) {
        const begun = Promise.withResolvers<void>()
        await new Queue(zk, '/q').put(1)
        const noted: Job = given => {
          begun.resolve()
          return job(given)
        }
        const ended = resultOf(recipe(zk, noted, options))
        await ensemble.run(begun.promise)
        await ensemble.advance(100)
        return { ended }
      }

      for (const [how, [make, close]] of Object.entries(ways))
        it(`resolves at close() of ${how}, whatever its job and options, and rejects after that`, async () => {
          for (const [job, options] of variants) {
            if (ensemble.peers.get(1)?.status.state !== 'running') await ensemble.restart(1)
            const zk = await make()
            const { ended } = await begin(zk, job, options)
            const [result] = await ensemble.run(Promise.all([ended, close(zk)]), 1000)
            expect([result, isObserved(), failures]).to.deep.equal(['undefined', false, []])
            for (const given of [options, { timeout: 0 }])
              expect(await ensemble.run(resultOf(recipe(zk, job, given)))).to.equal('CLOSED')
          }
        })

      it('rejects if its peer fails, also if close() follows before the job has ended', async () => {
        const [zk, job] = [await open(), Promise.withResolvers<void>()]
        const { ended } = await begin(zk, () => job.promise)
        ensemble.kill(1)
        await ensemble.advance(100)
        await zk.close()
        job.resolve()
        expect(await ensemble.run(ended)).to.equal('CLOSED')
      })

      it('rejects if start() closes its client because of a failure', async () => {
        const zk = await started()
        const { ended } = await begin(zk, obey)
        const shutdown: Shutdown = Reflect.get(zk, SHUTDOWN)
        shutdown.begin(new ZooKeeperError('STORAGE_FAILED', 'the peer has failed'))
        expect(await ensemble.run(ended)).to.equal('CLOSED')
      })

      it('rejects if its session expires, also if close() follows before the job has ended', async () => {
        await ensemble.close()
        ensemble = await openEnsemble(3)
        const [zk, job] = [await open(), Promise.withResolvers<void>()]
        const { ended } = await begin(zk, () => job.promise)
        ensemble.partition([[1], [2, 3]])
        await ensemble.until(() => internalsOf(zk).session === undefined, 120_000)
        ensemble.heal()
        await zk.close()
        job.resolve()
        expect(await ensemble.run(ended)).to.equal('SESSION_EXPIRED')
      })

      it('waits for its job beyond the close, once its signal has aborted', async () => {
        const [zk, own, job] = [await open(), new AbortController(), Promise.withResolvers<void>()]
        const { ended } = await begin(zk, () => job.promise, { signal: own.signal })
        own.abort()
        await ensemble.run(zk.close())
        expect(await Promise.race([ended, ensemble.advance(100).then(() => 'waits')])).to.equal('waits')
        job.resolve()
        expect(await ensemble.run(ended)).to.equal('undefined')
      })

      it('leaves no part in a client that stays open', async () => {
        const [zk, own] = [await open(), new AbortController()]
        const before = [...internalsOf(zk).parts]
        const { ended } = await begin(zk, () => own.abort(), { signal: own.signal })
        await ensemble.run(ended)
        expect([...internalsOf(zk).parts]).to.deep.equal(before)
      })
    })

  it('work resolves, although its timeout has passed beside a running item', async () => {
    const zk = await open()
    const queue = new Queue(zk, '/q')
    await queue.put(1)
    const ended = resultOf(queue.work(obey, { concurrency: 2, timeout: 500 }))
    await ensemble.advance(1000)
    await zk.close()
    expect([await ensemble.run(ended), failures]).to.deep.equal(['undefined', []])
  })

  it('work takes no further item after the close, if its signal aborts later and its job then returns', async () => {
    const [zk, own, job] = [await open(), new AbortController(), Promise.withResolvers<void>()]
    const queue = new Queue(zk, '/q')
    await queue.put(1)
    const take = queue.take.bind(queue)
    let takes = 0
    // A loop of takes that fail at once would never let this test end.
    queue.take = options => (++takes > 5 ? hang() : take(options))
    const ended = resultOf(queue.work(() => job.promise, { signal: own.signal }))
    await ensemble.advance(100)
    await zk.close()
    expect(await ensemble.run(ended)).to.equal('undefined')
    own.abort()
    job.resolve()
    await ensemble.advance(100)
    expect([takes, failures]).to.deep.equal([1, []])
  })

  it('work logs an error that the close does not explain', async () => {
    const zk = await open()
    const queue = new Queue(zk, '/q')
    const take = queue.take.bind(queue)
    queue.take = options => take(options).catch(() => Promise.reject(new TypeError('a bug of a subclass')))
    const ended = resultOf(queue.work(() => undefined))
    await ensemble.advance(100)
    await zk.close()
    expect([await ensemble.run(ended), failures]).to.deep.equal(['undefined', ['the stop of a worker failed']])
  })

  it('run and run$ of a lock still fail', async () => {
    const zk = await open()
    const running = new Lock(zk, '/a').run(lease => obey({ lease }))
    const ended = [running, lastValueFrom(new Lock(zk, '/b').run$(() => NEVER))].map(resultOf)
    await ensemble.advance(100)
    await zk.close()
    expect(await ensemble.run(Promise.all(ended))).to.deep.equal(['LEASE_LOST', 'LEASE_LOST'])
  })
})
