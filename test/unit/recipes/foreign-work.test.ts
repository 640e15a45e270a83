/** Work of other libraries: observables that are not of RxJS 7, lazy queries, and generator functions. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { expect } from 'chai'
import type { Observable, Observer } from 'rxjs'
import { type Client, durable, json, Peer } from '../../../lib/index.ts'
import { Bus, Lock, lead, lead$, Partition, Queue, Schedule, untilShutdown } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { record, resultOf } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'

type Start = (observer: Observer<string>) => () => void

/** Each has the members by which its library is recognised, and ends a subscription as that library does. */
const shapes: Record<string, (start: Start) => object> = {
  'RxJS 6': start => ({ ...interop(start), pipe() {}, lift() {}, _isScalar: false }),
  'RxJS 8': start => ({ ...interop(start), pipe() {} }),
  'RxJS 9': start => ({
    [Symbol.toStringTag]: 'Observable',
    subscribe: (observer: Observer<string>, { signal }: { signal: AbortSignal }) =>
      void signal.addEventListener('abort', start(observer)),
  }),
  'zen-observable': interop,
  'a library with only the symbol': start => ({ [Symbol.observable ?? '@@observable']: () => interop(start) }),
}

function interop(start: Start): object {
  return {
    subscribe: (observer: Observer<string>) => ({ unsubscribe: start(observer) }),
    [Symbol.observable ?? '@@observable']() {
      return this
    },
  }
}

describe('work of another library', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let stop: AbortController
  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1, { codec: json })
    stop = new AbortController()
    await new Queue(zk, '/queue').put(1)
  })
  afterEach(() => ensemble.close())

  /** Each call gives the function to the library. */
  const takers: Record<string, (work: () => never) => unknown> = {
    run: work => new Lock(zk, '/lock').run(work),
    lead: work => lead(zk, '/lead', work),
    untilShutdown: work => untilShutdown(zk, work),
    durable: work => durable(zk, work),
    work: work => new Queue(zk, '/queue').work(work, { signal: stop.signal }),
    Schedule: async work => (await Schedule.open(zk, '/schedule', '14 22 * * *')).run(work, { signal: stop.signal }),
    Partition: work => new Partition(zk, '/p', 1).run(work, { signal: stop.signal }),
    serve: async work => (await Bus.open(zk, '/bus')).serve('s', work),
  }

  for (const [library, make] of Object.entries(shapes))
    describe(`an observable of ${library}`, () => {
      let observers: Set<Observer<string>>
      let work$: Observable<string>
      beforeEach(() => {
        observers = new Set()
        work$ = make(observer => observers.add(observer) && (() => observers.delete(observer))) as never
      })

      it('gives its values to lead$, and is unsubscribed when the lease is lost', async () => {
        const { values } = record(lead$(zk, '/lead', () => work$))
        await ensemble.until(() => observers.size === 1)
        void resultOf(new Lock(zk, '/lead').acquire())
        for (const observer of observers) observer.next('a poll')
        await zk.delete(`/lead/${(await zk.getChildren('/lead')).find(name => name.endsWith('0000'))}`)
        await ensemble.advance(1000)
        expect([values, observers.size]).to.deep.equal([['a poll'], 0])
      })

      it('keeps an item until it completes', async () => {
        const queue = new Queue(zk, '/queue')
        void resultOf(queue.work(() => work$))
        await ensemble.advance(1000)
        expect([observers.size, await queue.size()]).to.deep.equal([1, 1])
        for (const observer of observers) observer.complete()
        await ensemble.advance(1000)
        expect(await queue.size()).to.equal(0)
      })

      it('is refused by run', () => refused(ensemble.run(new Lock(zk, '/lock').run(() => work$)), 'BAD_ARGUMENTS'))
    })

  for (const [name, take] of Object.entries(takers))
    it(`${name} refuses a generator function before it calls it`, async () => {
      for (const work of [function* () {}, async function* () {}, function* () {}.bind(undefined)]) {
        const error = await refused(ensemble.run((async () => take(work as never))()), 'BAD_ARGUMENTS')
        expect([error.message.includes('generator function'), error.outcome === 'unknown']).to.deep.equal([true, false])
      }
      expect(await new Queue(zk, '/queue').size()).to.equal(1)
    })

  describe('a lazy query runs once, in the context of its callback', () => {
    const tenant = new AsyncLocalStorage<string>()
    let ranAs: (string | undefined)[]
    // biome-ignore lint/suspicious/noThenProperty: as the query of an ORM
    const query = () => ({ then: (resolve: (rows: number) => void) => resolve(ranAs.push(tenant.getStore())) })
    const others: typeof takers = {
      onShares: work => new Partition(zk, '/p', 1).run(() => undefined, { onShares: work }),
      'a list of run': async work => Promise.all(await new Lock(zk, '/lock').run(() => [work()])),
    }
    beforeEach(() => {
      ranAs = []
    })
    after(() => tenant.disable())

    for (const [name, take] of Object.entries({ ...takers, ...others }))
      it(`of ${name}`, async () => {
        let calls = 0
        const work = () => (++calls && query()) as never
        void resultOf(tenant.run('own', async () => take(work)))
        await ensemble.advance(1000)
        if (name === 'serve') {
          const bus = await ensemble.run(Bus.open(zk, '/bus'))
          await ensemble.run(tenant.run('caller', () => bus.request('s', 'key', 1)))
        }
        await ensemble.advance(60_000)
        expect(calls).to.be.above(0)
        expect(ranAs).to.deep.equal(Array(calls).fill('own'))
      })

    it('of a logger and of audit', async () => {
      const logger = { debug() {}, info: query, warn() {}, error() {} }
      await using peer = await tenant.run('own', () => Peer.open({ id: 1, dataDir: ':memory:', logger, audit: query }))
      const client = await peer.client()
      const logged = ranAs.length
      await tenant.run('caller', () => client.addAuth('digest', 'ada:secret'))
      expect([logged > 0, ranAs.length > logged, [...new Set(ranAs)]]).to.deep.equal([true, true, ['own']])
    })
  })
})
