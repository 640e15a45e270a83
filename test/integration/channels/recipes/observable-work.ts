/** Work that is an observable: `run$`, `lead$`, and the recipes that subscribe to it (K19). */
import { expect } from 'chai'
import { concatMap, defer, fromEvent, lastValueFrom, Observable, of, Subject, takeUntil, throwError } from 'rxjs'
import { json } from '../../../../lib/index.ts'
import {
  Bus,
  type Lease,
  Lock,
  lead$,
  MultiLock,
  Partition,
  Queue,
  ReadWriteLock,
  Schedule,
  Semaphore,
} from '../../../../lib/recipes/index.ts'
import { contentOf, record, resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'

export const observableWorkSuite = suite('observable work', ({ bench, it, simulated }) => {
  /** `+` for each subscription, and `-` for its end. */
  const events: string[] = []
  const sources = new Map<string, Subject<string>>()
  /** Work that emits its name, and then what the check gives to its source. */
  const work$ = (name: string) =>
    new Observable<string>(subscriber => {
      events.push(`+${name}`)
      sources.set(name, new Subject())
      sources.get(name)!.subscribe(subscriber)
      subscriber.add(() => events.push(`-${name}`))
      subscriber.next(name)
    })
  const client = (id: number) => bench.client<unknown>(id, { codec: json, onExpiry: 'renew' })
  const untilEvents = (count: number) => bench.until(() => events.length >= count)

  const locks = {
    Lock: (zk: never) => new Lock(zk, '/lock'),
    ReadWriteLock: (zk: never) => new ReadWriteLock(zk, '/lock').write,
    MultiLock: (zk: never) => new MultiLock(zk, ['/lock', '/other']),
    Semaphore: (zk: never) => new Semaphore(zk, '/lock', { permits: 1 }),
  }
  for (const [name, lockOf] of Object.entries(locks)) {
    it(`run$ of a ${name} holds it for each subscription, until the work completes or is unsubscribed`, async () => {
      const run$ = async (id: number) => lockOf((await client(id)) as never).run$(() => work$(`${id}`))
      const [first$, second$] = [await run$(1), await run$(2)]
      await bench.settle()
      expect(events).to.deep.equal([])
      const first = lastValueFrom(first$)
      await untilEvents(1)
      const second = second$.subscribe()
      await bench.settle()
      sources.get('1')!.next('last')
      sources.get('1')!.complete()
      expect(await bench.run(first)).to.equal('last')
      await untilEvents(3)
      const again = first$.subscribe()
      second.unsubscribe()
      expect(events).to.deep.equal(['+1', '-1', '+2', '-2'])
      await untilEvents(5)
      again.unsubscribe()
    })

    it(`runTimeoutMs frees a ${name} whose function hangs, and fails run and run$`, async () => {
      const lock = lockOf((await client(1)) as never)
      const signals: AbortSignal[] = []
      const hang = (lease: Lease) => new Promise(() => signals.push(lease.signal))
      expect(await bench.run(resultOf(lock.run(hang, { runTimeoutMs: 50 })))).to.equal('OPERATION_TIMEOUT')
      expect(signals[0]!.reason.cause.code).to.equal('OPERATION_TIMEOUT')
      const limited$ = lock.run$(() => work$('1'), { runTimeoutMs: 50 })
      expect(await bench.run(resultOf(lastValueFrom(limited$)))).to.equal('OPERATION_TIMEOUT')
      expect(events).to.deep.equal(['+1', '-1'])
      expect(await bench.run(lock.run(() => 'in time', { runTimeoutMs: 60_000 }))).to.equal('in time')
    })
  }

  it('run$ passes on an error, and releases the lock', async () => {
    const zk = await client(1)
    const failing$ = new Lock(zk, '/lock').run$(async () => throwError(() => new Error('a bug')))
    expect(await bench.run(lastValueFrom(failing$).catch(error => error.message))).to.equal('a bug')
    expect(await contentOf(zk, '/lock')).to.deep.equal([])
  })

  it('run$ fails at a loss, although its work completes at the signal', async () => {
    const zk = await client(1)
    const seen = record(
      new Lock(zk, '/lock').run$(({ signal }) => work$('1').pipe(takeUntil(fromEvent(signal, 'abort')))),
    )
    await untilEvents(1)
    await zk.delete(`/lock/${(await zk.getChildren('/lock'))[0]}`)
    await bench.until(() => seen.ends[0] !== undefined)
    expect(seen.ends[0]).to.equal('LEASE_LOST')
  })

  it('close() unsubscribes at once: run$ fails, and lead$ completes, also while it waits', async () => {
    const zk = await client(1)
    const streams = [new Lock(zk, '/lock').run$(() => work$('run')), lead$(zk, '/lead', () => work$('lead'))]
    const seen = [...streams, ...streams].map(record)
    await untilEvents(2)
    await bench.settle()
    const closed = zk.close()
    expect(events.slice(2)).to.have.members(['-run', '-lead'])
    await closed
    await bench.until(() => seen.every(({ ends }) => ends[0] !== undefined))
    expect(seen.map(({ ends }) => ends[0])).to.deep.equal(['LEASE_LOST', 'complete', 'CLOSED', 'complete'])
  })

  it('K19: lead$ ends before the next leader begins, and subscribes again in a later term', {
    faults: [1, 2],
  }, async () => {
    const first = record(lead$(await client(1), '/lead', () => work$('1')))
    await untilEvents(1)
    record(lead$(await client(2), '/lead', () => work$('2')))
    await bench.settle()
    bench.cut(1)
    await untilEvents(3)
    expect(events).to.deep.equal(['+1', '-1', '+2'])
    bench.heal()
    await bench.settle(30_000)
    bench.kill(2)
    await untilEvents(5)
    expect(events.slice(3)).to.have.members(['-2', '+1'])
    expect([first.values, first.ends[0]]).to.deep.equal([['1', '1'], undefined])
  })

  it('lead$ completes at its signal, and lets work that ends at the signal finish its promise first', async () => {
    const stop = new AbortController()
    const finishes: ((value: string) => void)[] = []
    const work = ({ signal }: Lease) =>
      work$('1').pipe(
        takeUntil(fromEvent(signal, 'abort')),
        concatMap(() => new Promise<string>(resolve => finishes.push(resolve))),
      )
    const first = record(lead$(await client(1), '/lead', work, { signal: stop.signal }))
    await untilEvents(1)
    const second = record(lead$(await client(2), '/lead', () => work$('2'), { signal: stop.signal }))
    const third = lead$(await client(3), '/lead', () => work$('3')).subscribe()
    await bench.settle()
    stop.abort()
    await bench.until(() => second.ends[0] === 'complete')
    await bench.advance(100)
    expect(events).to.deep.equal(['+1', '-1'])
    finishes[0]!('saved')
    await untilEvents(3)
    await bench.until(() => first.ends[0] === 'complete')
    expect([first.values, events[2]]).to.deep.equal([['saved'], '+3'])
    third.unsubscribe()
  })

  simulated(
    'K19: work that may finish after a graceful stop is unsubscribed before the next leader begins',
    async () => {
      const zk = await bench.client(1, { sessionTimeoutMs: 4000 })
      const stop = new AbortController()
      const schedule = await Schedule.open(zk, '/schedule', '* * * * * *')
      void resultOf(schedule.run(() => work$('1'), { signal: stop.signal }))
      await untilEvents(1)
      void resultOf((await Schedule.open(await client(2), '/schedule', '* * * * * *')).run(() => work$('2')))
      stop.abort()
      await bench.settle(20_000)
      expect(events).to.deep.equal(['+1'])
      bench.cut(1)
      await untilEvents(3)
      expect(events).to.deep.equal(['+1', '-1', '+2'])
      bench.heal()
    },
  )

  it('Queue.work ends an item when its observable completes, and delivers it again after an error', async () => {
    const queue = new Queue(await client(1), '/queue')
    const stop = new AbortController()
    await queue.put('mail')
    const working = queue.work(({ deliveries }) => work$(`${deliveries}`), { signal: stop.signal })
    await untilEvents(1)
    sources.get('1')!.error(new Error('refused'))
    await untilEvents(3)
    stop.abort()
    await bench.settle()
    expect([events, await queue.size()]).to.deep.equal([['+1', '-1', '+2'], 1])
    sources.get('2')!.complete()
    await bench.run(working)
    expect(await queue.size()).to.equal(0)
  })

  it('Partition.run keeps one subscription for each share, also one that the function has made', async () => {
    for (const [path, work] of [
      ['/observables', (name: string) => work$(name)],
      ['/subscriptions', (name: string) => work$(name).subscribe()],
    ] as const) {
      events.length = 0
      const stop = new AbortController()
      const first = new Partition(await client(1), path, 1).run(() => work('1'), { signal: stop.signal })
      await untilEvents(1)
      const last = new AbortController()
      const second = new Partition(await client(2), path, 1).run(() => work('2'), { signal: last.signal })
      stop.abort()
      await untilEvents(3)
      last.abort()
      await bench.run(Promise.all([first, second]))
      expect(events).to.deep.equal(['+1', '-1', '+2', '-2'])
    }
  })

  it('Bus.serve answers with the last value, or with the values of a list of promises', async () => {
    const bus = await bench.run(Bus.open(await client(1), '/bus', { address: '127.0.0.1' }))
    const answers: Record<string, unknown> = {
      several: of(1, 2),
      none: of(),
      failing: throwError(() => new Error('a bug')),
      list: [0, Promise.resolve(1)],
    }
    let saved = 0
    const onRelease = () => defer(async () => saved++)
    const service = await bench.run(bus.serve('s', key => answers[key], { onRelease }))
    const ask = (key: string) => bench.run(bus.request('s', key, null).catch(error => error.code))
    expect(await Promise.all(Object.keys(answers).map(ask))).to.deep.equal([2, undefined, 'HANDLER_FAILED', [0, 1]])
    await bench.run(service.close())
    expect(saved).to.equal(64)
    await bench.run(bus.close())
  })
})
