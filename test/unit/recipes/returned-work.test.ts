/** What becomes of an observable, a subscription or a list of promises that a function returns, on virtual time. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { expect } from 'chai'
import {
  BehaviorSubject,
  concat,
  defer,
  finalize,
  firstValueFrom,
  fromEvent,
  lastValueFrom,
  map,
  NEVER,
  Observable,
  of,
  repeat,
  Subject,
  take,
  takeUntil,
  tap,
  toArray,
} from 'rxjs'
import { type Client, durable, json, type Logger, Peer, start, ZooKeeperError } from '../../../lib/index.ts'
import { logLine } from '../../../lib/platform/logger.ts'
import {
  Bus,
  type Lease,
  Lock,
  lead,
  lead$,
  MultiLock,
  Partition,
  Queue,
  Schedule,
  Semaphore,
  untilShutdown,
} from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { contentOf, record, resultOf } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { eventually } from '../../support/until.ts'

const EACH_SECOND = '* * * * * *'

describe('work that a function returns', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let lock: Lock
  let lines: string[]
  let active: number
  const write: Logger['warn'] = (message, fields) => void lines.push(logLine(message, fields))
  const logger: Logger = { debug() {}, info() {}, warn: write, error: write }

  beforeEach(async () => {
    lines = []
    ensemble = await openEnsemble(3, { seed: 1, logger: () => logger })
    zk = await ensemble.client(1, { codec: json })
    lock = new Lock(zk, '/lock')
    lines.length = active = 0
  })
  afterEach(() => ensemble.close())

  const sleep = (ms: number) => new Promise<string>(resolve => ensemble.clockOf(1).schedule(ms, () => resolve('done')))
  const after$ = (ms: number) => defer(() => sleep(ms))
  const endless$ = new Observable<never>(() => {
    active++
    return () => active--
  })
  const untilAbort = <T>({ signal }: Pick<Lease, 'signal'>) => takeUntil<T>(fromEvent(signal, 'abort'))

  describe('run$', () => {
    /** Aborts the signal while the work runs. */
    async function stopped(work: (lease: Lease) => Observable<unknown>) {
      const stop = new AbortController()
      const seen = record(lock.run$(work, { signal: stop.signal }))
      await ensemble.advance(100)
      stop.abort()
      const since = ensemble.clock.now()
      await ensemble.until(() => seen.ends[0] !== undefined)
      return { values: seen.values, end: seen.ends[0], seconds: Math.round((ensemble.clock.now() - since) / 1000) }
    }

    it('lets work finish after its signal, and completes', async () => {
      expect(await stopped(() => after$(1000))).to.deep.equal({ values: ['done'], end: 'complete', seconds: 1 })
    })

    it('fails if the work has read the signal, and so may have ended early', async () => {
      const seen = await stopped(lease => after$(1000).pipe(untilAbort(lease)))
      expect(seen).to.deep.equal({ values: [], end: 'ABORTED', seconds: 0 })
    })

    it('unsubscribes from endless work 5 s after its signal, and fails', async () => {
      expect(await stopped(() => endless$)).to.deep.equal({ values: [], end: 'ABORTED', seconds: 5 })
      expect([active, await contentOf(zk, '/lock')]).to.deep.equal([0, []])
    })

    it('begins no work if the signal aborts or the lease is lost while an async function runs', async () => {
      const stop = new AbortController()
      const acts = { ABORTED: () => stop.abort(), LEASE_LOST: (lease: Lease) => zk.delete(lease.path) }
      let begun = 0
      for (const [code, act] of Object.entries(acts).reverse()) {
        const work = async (lease: Lease) => {
          await act(lease)
          await sleep(100)
          return defer(() => of(begun++))
        }
        await refused(ensemble.run(lastValueFrom(lock.run$(work, { signal: stop.signal }))), code as 'ABORTED')
      }
      expect(begun).to.equal(0)
    })

    it('passes on no partial result that the abort of a loss or of runTimeoutMs causes', async () => {
      const partial = (lease: Lease) => endless$.pipe(untilAbort(lease), toArray())
      await refused(ensemble.run(firstValueFrom(lock.run$(partial, { runTimeoutMs: 100 }))), 'OPERATION_TIMEOUT')
      const lost = resultOf(firstValueFrom(lock.run$(partial)))
      await ensemble.until(() => active === 1)
      await zk.close()
      expect(await lost).to.equal('LEASE_LOST')
    })

    it('has aborted lease.signal when runTimeoutMs ends the work', async () => {
      const seen: boolean[] = []
      const work = ({ signal }: Lease) => NEVER.pipe(finalize(() => seen.push(signal.aborted)))
      await refused(ensemble.run(lastValueFrom(lock.run$(work, { runTimeoutMs: 10 }))), 'OPERATION_TIMEOUT')
      expect(seen).to.deep.equal([true])
    })

    it('does not wait for an async function after unsubscribing, and logs its late error', async () => {
      const running = lock.run$(async () => JSON.parse(await sleep(5000))).subscribe()
      await ensemble.advance(100)
      running.unsubscribe()
      await ensemble.advance(100)
      expect(await contentOf(zk, '/lock')).to.deep.equal([])
      await ensemble.advance(5000)
      expect(lines.join()).to.include('the function of run$ failed')
    })

    it('passes on a promise as a value, and does not wait for it', async () => {
      const seen = record(lock.run$(() => of(new Promise(() => undefined))))
      await ensemble.advance(100)
      expect([seen.values.length, seen.ends]).to.deep.equal([1, ['complete']])
    })

    it('leaves the wait queue when a waiter unsubscribes', async () => {
      const lease = await lock.acquire()
      const waiting = lock.run$(() => endless$).subscribe()
      await ensemble.advance(100)
      waiting.unsubscribe()
      await lease.release()
      await ensemble.advance(100)
      expect([active, await contentOf(zk, '/lock'), lines]).to.deep.equal([0, [], []])
    })

    it('aborts lease.signal and ends the work at once when it is unsubscribed', async () => {
      let signal!: AbortSignal
      const running = lock.run$(lease => endless$.pipe(tap({ subscribe: () => (signal = lease.signal) }))).subscribe()
      await ensemble.until(() => active === 1)
      running.unsubscribe()
      expect([active, signal.aborted]).to.deep.equal([0, true])
    })

    it('can end a source that emits synchronously for ever', async () => {
      const two$ = lock.run$(() => of(1).pipe(repeat())).pipe(take(2), toArray())
      expect(await ensemble.run(lastValueFrom(two$))).to.deep.equal([1, 1])
    })

    it('logs a teardown that throws, and still releases the lock', async () => {
      const broken$ = NEVER.pipe(finalize(() => JSON.parse('{')))
      await refused(ensemble.run(lastValueFrom(lock.run$(() => broken$, { runTimeoutMs: 10 }))), 'OPERATION_TIMEOUT')
      expect(lines.join()).to.include('unsubscribing from work failed')
      expect(await contentOf(zk, '/lock')).to.deep.equal([])
    })

    it('takes permits of a semaphore', async () => {
      const semaphore = new Semaphore(zk, '/permits', { permits: 3 })
      for (const _ of [1, 2]) record(semaphore.run$(() => endless$, { permits: 2 }))
      await ensemble.advance(1000)
      expect(active).to.equal(1)
    })
  })

  describe('run with runTimeoutMs', () => {
    it('counts from the grant, and logs an error that comes after the limit', async () => {
      void lock.run(() => sleep(1000))
      const late = async () => JSON.parse(await sleep(600))
      expect(await ensemble.run(lock.run(() => sleep(400), { runTimeoutMs: 500 }))).to.equal('done')
      await refused(ensemble.run(lock.run(late, { runTimeoutMs: 500 })), 'OPERATION_TIMEOUT')
      await ensemble.advance(200)
      expect(lines.at(-1)).to.include('SyntaxError')
    })

    it('gives an error in time only to its caller', async () => {
      const failed = await lock.run(() => JSON.parse('{'), { runTimeoutMs: 500 }).catch(error => error.name)
      expect([failed, lines]).to.deep.equal(['SyntaxError', []])
    })
  })

  describe('lead$', () => {
    it('K19: passes on no value of a timer that runs first after a stall', async () => {
      const seen = record(
        lead$(zk, '/lead', () => new Observable(all => ensemble.clockOf(1).schedule(200, () => all.next(1)))),
      )
      await ensemble.advance(100)
      ensemble.pause(1)
      await ensemble.advance(30_000)
      ensemble.resume(1)
      await ensemble.advance(1)
      expect(seen.values).to.deep.equal([])
    })

    it('unsubscribes at its signal, or 5 s later with one warning if the work has read lease.signal', async () => {
      const stop = new AbortController()
      const works = [() => endless$, ...[1, 2].map(() => (lease: Lease) => lease.signal && endless$)]
      const seen = works.map((work, at) => record(lead$(zk, `/lead-${at}`, work, { signal: stop.signal })))
      await ensemble.until(() => active === 3)
      stop.abort()
      expect(active).to.equal(2)
      await ensemble.advance(5100)
      expect([active, ...seen.map(({ ends }) => ends[0])]).to.deep.equal([0, 'complete', 'complete', 'complete'])
      expect(lines).to.have.length(1)
      expect(lines[0]).to.include('takeUntil')
    })

    it('ends work that has read lease.signal at once when it is unsubscribed, and logs nothing', async () => {
      const seen = record(lead$(zk, '/lead', lease => lease.signal && endless$))
      await ensemble.until(() => active === 1)
      seen.stop()
      expect(active).to.equal(0)
      await ensemble.advance(100)
      expect([await contentOf(zk, '/lead'), lines]).to.deep.equal([[], []])
    })

    it('keeps the leadership at its signal until an async function has returned, and begins no work', async () => {
      const stop = new AbortController()
      const seen = record(lead$(zk, '/lead', () => sleep(2000).then(() => endless$), { signal: stop.signal }))
      await ensemble.advance(100)
      stop.abort()
      await ensemble.advance(1000)
      expect(await contentOf(zk, '/lead')).to.have.length(1)
      await ensemble.advance(1100)
      expect([seen.ends, active, lines]).to.deep.equal([['complete'], 0, []])
    })

    it('completes without a leadership if its signal has already aborted', async () => {
      const none$ = lead$(zk, '/lead', () => of(1), { signal: AbortSignal.abort() })
      expect(await ensemble.run(lastValueFrom(none$.pipe(toArray())))).to.deep.equal([])
    })

    it('lets timers run between the subscriptions of repeat, after its signal and after close()', async () => {
      for (const signal of [AbortSignal.abort(), undefined]) {
        if (signal === undefined) await zk.close()
        let [rounds, roundsAtTimer] = [0, Number.NaN]
        ensemble.clockOf(1).schedule(0, () => {
          roundsAtTimer = rounds
        })
        const counted$ = lead$(zk, '/lead', () => of(1), { signal }).pipe(finalize(() => rounds++))
        await lastValueFrom(counted$.pipe(repeat(50), toArray()))
        expect(roundsAtTimer).to.be.below(2)
      }
    })

    it('holds up the stop of start() only if it has zk.signal', async () => {
      const started = await start({ env: {}, logger, peer: { thread: false } })
      const seen: string[] = []
      const save = () => started.sync().then(() => seen.push('saved'))
      const work = (lease: Lease) => concat(endless$.pipe(untilAbort(lease)), defer(save), defer(save))
      const own = record(lead$(started, '/own', work, { signal: started.signal }))
      const other = record(lead$(started, '/other', work, { signal: new AbortController().signal }))
      await eventually(() => expect(active).to.equal(2))
      await started.close()
      await eventually(() => expect([...own.ends, ...other.ends]).to.deep.equal(['complete', 'complete']))
      expect([seen, own.values.length, other.values]).to.deep.equal([['saved', 'saved'], 2, []])
    })

    it('fails with the error of its work, also if that has the code CLOSED', async () => {
      const closed = () => Promise.reject(new ZooKeeperError('CLOSED', 'another client'))
      await refused(ensemble.run(lastValueFrom(lead$(zk, '/lead', () => defer(closed)))), 'CLOSED')
    })

    it('fails with SESSION_EXPIRED if the client does not renew its session', async () => {
      const seen = record(lead$(zk, '/lead', () => endless$))
      await ensemble.until(() => active === 1)
      ensemble.pause(1)
      await ensemble.advance(60_000)
      ensemble.resume(1)
      await ensemble.until(() => seen.ends[0] !== undefined)
      expect([active, seen.ends[0]]).to.deep.equal([0, 'SESSION_EXPIRED'])
    })
  })

  it('run$ and lead$ refuse wrong arguments at the call, and a result that is no observable', async () => {
    const work = () => of(1)
    const calls = [
      () => lock.run$(of(1) as never),
      () => lock.run$(work, { runTimeoutMs: 0 }),
      () => lock.run$(work, { permits: 1 } as never),
      () => lock.run$(work, { signal: {} as never }),
      () => lead$(zk, 'lead', work),
      () => lead$(zk, '/lead', of(1) as never),
      () => lead$(zk, '/lead', work, { runTimeoutMs: 1 } as never),
    ]
    for (const call of calls) expect(call, `${call}`).to.throw('BAD_ARGUMENTS')
    await refused(lock.run(work, { runTimeoutMs: 1.5 }), 'BAD_ARGUMENTS')
    for (const wrong$ of [lock.run$(async () => 1 as never), lead$(zk, '/lead', () => 1 as never)])
      await refused(ensemble.run(lastValueFrom(wrong$)), 'BAD_ARGUMENTS')
  })

  it('run$ and lead$ have the type of the values of their work', async () => {
    type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
    const has =
      <Expected>() =>
      <Given>(values$: Observable<Given>, _isSame: Same<Given, Expected>) =>
        ensemble.run(lastValueFrom(values$))
    const values = [
      await has<number>()(
        lock.run$(({ path }) => of(path).pipe(map(() => 1))),
        true,
      ),
      await has<string>()(
        new MultiLock(zk, ['/a']).run$(async () => after$(1)),
        true,
      ),
      await has<Date>()(
        new Semaphore(zk, '/b', { permits: 1 }).run$(() => of(new Date(0)), { permits: 1 }),
        true,
      ),
      await has<number | string>()(
        lead$(zk, '/c', ({ fence }) => (fence > 0 ? of(2) : after$(1))),
        true,
      ),
    ]
    expect(values).to.deep.equal([1, 'done', new Date(0), 2])
  })

  it("fails a schedule's run and a partition with the error of a subject", async () => {
    const failing = (message: string) => () => {
      const subject = new Subject<never>()
      void sleep(100).then(() => subject.error(new Error(message)))
      return subject.asObservable()
    }
    void resultOf((await Schedule.open(zk, '/schedule', EACH_SECOND)).run(failing('of the run')))
    const partition = new Partition(zk, '/partition', 1).run(failing('of the share')).catch(error => error.message)
    await ensemble.advance(10_000)
    expect([lines.join().includes('of the run'), await partition]).to.deep.equal([true, 'of the share'])
  })

  it('is subscribed to in the context of its own caller', async () => {
    const tenant = new AsyncLocalStorage<string>()
    const seen: unknown[] = []
    const work = () => defer(async () => seen.push(tenant.getStore()))
    const [queue, bus] = [new Queue(zk, '/queue'), await ensemble.run(Bus.open(zk, '/bus'))]
    await queue.put(1)
    await ensemble.run(
      tenant.run('own', async () => {
        await resultOf(queue.work(work, { timeout: 0 }))
        await lastValueFrom(lock.run$(work))
        await lastValueFrom(lead$(zk, '/lead', work))
        await bus.serve('s', work)
      }),
    )
    await ensemble.run(bus.request('s', 'key', 1))
    await ensemble.run(bus.close())
    tenant.disable()
    expect(seen).to.deep.equal(['own', 'own', 'own', 'own'])
  })

  describe('an item or a run', () => {
    let queue: Queue<unknown>
    beforeEach(async () => {
      queue = new Queue(zk, '/queue')
      await queue.put('mail')
    })

    it('is unsubscribed at runTimeoutMs, also after a graceful stop', async () => {
      const stop = new AbortController()
      const schedule = await Schedule.open(zk, '/schedule', EACH_SECOND, { runTimeoutMs: 3000 })
      const { signal } = stop
      const all = [queue.work(() => endless$, { runTimeoutMs: 3000, signal }), schedule.run(() => endless$, { signal })]
      await ensemble.until(() => active === 2)
      stop.abort()
      await ensemble.run(Promise.all(all))
      expect([active, await queue.size()]).to.deep.equal([0, 1])
      expect((await firstValueFrom(schedule.state$)).last?.outcome).to.equal('failed')
    })

    it('is repeated if it ends at the signal of a graceful stop', async () => {
      const stop = new AbortController()
      const schedule = await Schedule.open(zk, '/schedule', '* * * * *')
      const work = ({ lease }: { lease: Pick<Lease, 'signal'> }) => endless$.pipe(untilAbort(lease))
      const all = [queue.work(work, { signal: stop.signal }), schedule.run(work, { signal: stop.signal })]
      await ensemble.until(() => active === 2, 70_000)
      stop.abort()
      await ensemble.run(Promise.all(all))
      const attempts: number[] = []
      void resultOf(schedule.run(({ attempt }) => attempts.push(attempt)))
      await ensemble.advance(1000)
      expect([attempts, await queue.size(), lines]).to.deep.equal([[2], 1, []])
    })

    it('is unsubscribed when its znode is deleted', async () => {
      const paths: string[] = []
      void resultOf(queue.work(({ lease }) => paths.push(lease.path) === 1 && endless$))
      await ensemble.until(() => active === 1)
      await zk.delete(paths[0]!)
      await ensemble.advance(100)
      expect([active, lines]).to.deep.equal([0, []])
    })

    it('goes on after item.done() and a loss of the session, and until close()', async () => {
      const done = async (item: { done(): Promise<void> }) => item.done().then(() => endless$)
      const other = await ensemble.client(2, { codec: json })
      await queue.put('another')
      for (const client of [zk, other]) void resultOf(new Queue(client, '/queue').work(done))
      await ensemble.until(() => active === 2)
      ensemble.pause(1)
      await ensemble.advance(60_000)
      ensemble.resume(1)
      await ensemble.advance(5000)
      expect(active).to.equal(2)
      await other.close()
      expect(active).to.equal(1)
    })

    it('is logged if it never ends', async () => {
      void resultOf(queue.work(() => endless$))
      await ensemble.advance(310_000)
      expect(lines.join()).to.include('the handler of a queue has not ended')
    })

    it('waits for a whole list of promises, also after one has failed', async () => {
      const began: number[] = []
      const handle = () => [began.push(ensemble.clock.now()), Promise.reject(new Error('a bug')), sleep(5000)]
      void resultOf(queue.work(handle))
      await ensemble.until(() => began.length === 2)
      expect(began[1]! - began[0]!).to.be.above(5000)
    })

    it('runs a list of queries that begin only when they are awaited', async () => {
      const rows: number[] = []
      // biome-ignore lint/suspicious/noThenProperty: as the query of an ORM
      const query = (row: number) => ({ then: (resolve: (count: number) => void) => resolve(rows.push(row)) })
      await ensemble.run(resultOf(queue.work(() => [1, 2].map(query), { timeout: 0 })))
      expect(rows).to.deep.equal([1, 2])
    })

    for (const kind of ['subject', 'asObservable'])
      it(`ends with a ${kind}, and fails with its error`, async () => {
        const subjects: Subject<never>[] = []
        const handle = () => {
          const subject = new Subject<never>()
          subjects.push(subject)
          return kind === 'subject' ? subject : subject.asObservable()
        }
        void resultOf(queue.work(handle))
        await ensemble.advance(1000)
        subjects[0]!.error(new Error('the upload has failed'))
        await ensemble.until(() => subjects.length === 2)
        expect([await queue.size(), lines.join().includes('the upload has failed')]).to.deep.equal([1, true])
        subjects[1]!.complete()
        await ensemble.advance(1000)
        expect(await queue.size()).to.equal(0)
      })

    it('does not wait for a store or an actor', async () => {
      const actor = { subscribe: () => expect.fail('subscribed'), getSnapshot() {}, '@@observable': () => actor }
      const store = { subscribe: () => expect.fail('subscribed'), getState() {}, '@@observable': () => store }
      const results = [actor, store, expect(1).to.equal(1)]
      await queue.putAll([2, 3])
      await ensemble.run(resultOf(queue.work(() => results.pop(), { timeout: 0 })))
      expect([await queue.size(), lines]).to.deep.equal([0, []])
    })
  })

  describe('a service', () => {
    it('fails a request that ends at the signal of a move, and answers one that has not read it', async () => {
      const bus = await ensemble.run(Bus.open(zk, '/bus'))
      const handle = (key: string, _: unknown, lease: Lease) =>
        key === 'cut' ? after$(2000).pipe(untilAbort(lease), toArray()) : after$(2000)
      const service = await ensemble.run(bus.serve('s', handle))
      const answers = ['cut', 'whole'].map(key => bus.request('s', key, 1).catch(error => error.cause.code))
      await ensemble.advance(100)
      await ensemble.run(service.close())
      expect(await Promise.all(answers)).to.deep.equal(['ABORTED', 'done'])
    })

    it('refuses a subject as the answer', async () => {
      const bus = await ensemble.run(Bus.open(zk, '/bus'))
      await ensemble.run(bus.serve('s', () => new BehaviorSubject(1)))
      expect((await refused(ensemble.run(bus.request('s', 'key', 1)), 'HANDLER_FAILED')).message).to.include('take(1)')
      expect(lines.filter(line => line.includes('take(1)'))).to.have.length(1)
    })

    it('logs an answer that the codec refuses, and says that the handler has run', async () => {
      const bus = await ensemble.run(Bus.open(zk, '/bus'))
      await ensemble.run(bus.serve('s', () => new Set([1])))
      const { message, outcome } = await refused(ensemble.run(bus.request('s', 'key', 1)), 'CODEC_ERROR')
      expect([message.includes('the handler has run'), outcome]).to.deep.equal([true, 'unknown'])
      expect(lines.filter(line => line.includes('CODEC_ERROR'))).to.have.length(1)
    })

    it('fails a request whose observable loses the lease, and ends onRelease after 60 s', async () => {
      const bus = await ensemble.run(Bus.open(zk, '/bus'))
      const service = await ensemble.run(bus.serve('s', () => endless$, { onRelease: () => endless$ }))
      const answer = bus.request('s', 'key', 1).catch(error => error.cause.code)
      await ensemble.until(() => active === 1)
      await zk.delete(service.leaseOf('key')!.path)
      expect(await ensemble.run(answer)).to.equal('LEASE_LOST')
      await ensemble.advance(1000)
      expect(active).to.equal(1)
      await ensemble.advance(60_000)
      expect(active).to.equal(0)
      await ensemble.run(zk.close())
      await ensemble.advance(5000)
      expect(active).to.equal(0)
    })
  })

  it('a share waits for a list of promises before it moves', async () => {
    const stop = new AbortController()
    const running = new Partition(zk, '/p', 1).run(() => [sleep(9000)], { signal: stop.signal })
    await ensemble.advance(1000)
    stop.abort()
    const since = ensemble.clock.now()
    await ensemble.run(running)
    expect(ensemble.clock.now() - since).to.be.above(7000)
  })

  it('a subscription ends also if its share has moved before the function returned it', async () => {
    const stop = new AbortController()
    const work = async () => {
      stop.abort()
      await sleep(100)
      return endless$.subscribe()
    }
    await ensemble.run(new Partition(zk, '/p', 1).run(work, { signal: stop.signal }))
    expect(active).to.equal(0)
  })

  it('the subscription of a share gets time to end only if its function has read the signal', async () => {
    const works = [
      () => endless$.subscribe(),
      (lease: Lease) =>
        concat(endless$.pipe(untilAbort({ signal: AbortSignal.any([lease.signal]) })), after$(2000)).subscribe(),
    ]
    const seconds: number[] = []
    for (const work of works) {
      const stop = new AbortController()
      const running = new Partition(zk, '/p', 1).run(work, { signal: stop.signal })
      await ensemble.until(() => active === 1)
      const since = ensemble.clock.now()
      stop.abort()
      await ensemble.run(running)
      seconds.push(Math.round((ensemble.clock.now() - since) / 1000))
    }
    expect([seconds, active, lines]).to.deep.equal([[0, 2], 0, []])
  })

  it('a run$ that outlasts its signal fails with ABORTED, also if the stop closes the client first', async () => {
    const stop = new AbortController()
    const ended = resultOf(lastValueFrom(lock.run$(() => endless$, { signal: stop.signal })))
    await ensemble.until(() => active === 1)
    stop.abort()
    await ensemble.advance(4999)
    await ensemble.run(zk.close())
    expect([await ended, active]).to.deep.equal(['ABORTED', 0])
  })

  it('a function of lead that listens to its signal may await close() under untilShutdown', async () => {
    const started = await start({ env: {}, logger, peer: { thread: false } })
    const work = async ({ signal }: Lease) => {
      signal.addEventListener('abort', () => undefined)
      await started.sync()
      await started.close()
    }
    await untilShutdown(started, signal => lead(started, '/lead', work, { signal }))
    expect(lines.join()).to.not.include('has not ended')
  })

  describe('is refused after the function has run', () => {
    const timer = () => setTimeout(() => undefined, 1).unref()
    const listen = ({ signal }: Lease) => signal.addEventListener('abort', () => undefined)
    const mistakes: Record<string, [() => Promise<unknown>, string]> = {
      'an observable of run': [() => lock.run(() => endless$), 'run$'],
      'a subscription of run': [() => lock.run(() => NEVER.subscribe()), 'run$'],
      'observables beside promises': [() => lock.run(() => [sleep(1), endless$]), 'run$'],
      'no observable of run$': [() => lastValueFrom(lock.run$(() => 1 as never)), 'use run'],
      'an observable of lead': [() => lead(zk, '/lead', async () => endless$), 'lead$'],
      'a subscription of lead': [() => lead(zk, '/lead', async () => NEVER.subscribe()), 'lead$'],
      'a timer of lead': [() => lead(zk, '/lead', async () => timer()), 'await lease.lost'],
      // @ts-expect-error it returns no promise
      'no promise of lead': [() => lead(zk, '/lead', listen), 'await lease.lost'],
      'an observable of durable': [() => durable(zk, () => endless$), 'promise of its end'],
      'an observable of untilShutdown': [() => untilShutdown(zk, () => endless$), 'promise of its end'],
      'a subscription beside a peer': [() => untilShutdown(ensemble.peers.get(1)!, () => NEVER.subscribe()), 'promise'],
    }
    for (const [name, [make, remedy]] of Object.entries(mistakes))
      it(`for ${name}`, async () => {
        const { message, outcome } = await refused(ensemble.run(make()), 'BAD_ARGUMENTS')
        expect([message.includes(remedy), outcome, active, lines]).to.deep.equal([true, 'unknown', 0, []])
      })

    for (const [name, handle] of Object.entries({ list: () => [endless$], observable: () => of(endless$) }))
      it(`for observables in the ${name} of a worker, which keeps the item`, async () => {
        const queue = new Queue(zk, '/queue')
        await queue.put(1)
        await ensemble.run(resultOf(queue.work(handle, { timeout: 0 })))
        expect([lines.join().includes('forkJoin or mergeMap'), await queue.size(), active]).to.deep.equal([true, 1, 0])
      })

    it('for no right program, and the caller gets its result', async () => {
      const subject = new BehaviorSubject(1)
      const rows = [1].values()
      const generator = (function* () {})()
      await ensemble.run(async () => {
        await lead(zk, '/lead', async lease => listen(lease))
        await lead(zk, '/lead', ({ signal }) => zk.exists('/', { signal }))
        await lock.run(() => of(1).subscribe())
        for (const result of [[{}, null], subject, rows, generator, { endless$ }])
          expect(await lock.run(() => result)).to.equal(result)
      })
      expect(lines).to.deep.equal([])
    })
  })

  it('run, lead and untilShutdown wait for a list of promises', async () => {
    let ended = 0
    const work = async () => [undefined, sleep(1000).then(() => ended++)]
    const calls = [() => lock.run(work), () => lead(zk, '/lead', work), () => untilShutdown(zk, work)]
    for (const [before, call] of calls.entries())
      expect(await ensemble.run(call().then(() => ended))).to.equal(before + 1)
  })

  it('a worker keeps its item until a subscription has ended', async () => {
    const queue = new Queue(zk, '/queue')
    await queue.put(1)
    void resultOf(queue.work(() => after$(5000).subscribe()))
    await ensemble.advance(4000)
    expect(await queue.size()).to.equal(1)
    await ensemble.advance(2000)
    expect([await queue.size(), lines]).to.deep.equal([0, []])
  })

  describe('warns once', () => {
    it('of an observable of onShares', async () => {
      for (const stop of [new AbortController(), new AbortController()]) {
        const report = async () => {
          stop.abort()
          return endless$
        }
        const options = { signal: stop.signal, onShares: report as never }
        await ensemble.run(new Partition(zk, '/p', 1).run(() => undefined, options))
      }
      expect([lines.length, lines[0]!.includes('lastValueFrom'), active]).to.deep.equal([1, true, 0])
    })

    it('of an observable of audit, and health() names one of the logger', async () => {
      const options = { id: 1, dataDir: ':memory:', logger: { ...logger, info: () => endless$ }, audit: () => endless$ }
      await using peer = await Peer.open(options)
      await (await peer.client()).addAuth('digest', 'ada:secret')
      expect(lines.filter(line => line.includes('audit events has returned an observable'))).to.have.length(1)
      expect(
        peer
          .health()
          .causes.map(({ message }) => message)
          .join(),
      ).to.include('has returned an observable')
    })
  })

  it('an error about a name advises encodeURIComponent', () => {
    expect(() => new Lock(zk, '/locks/https://example.org')).to.throw('encodeURIComponent')
  })
})
