import { expect } from 'chai'
import { BehaviorSubject, NEVER, Observable, of, Subject, throwError } from 'rxjs'
import { iterate, Overflow } from '../../../../lib/client/streams/slow-subscribers.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { failOnUnhandledRejections, world } from '../world.ts'

async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const seen: T[] = []
  for await (const value of values) seen.push(value)
  return seen
}

describe('iterate', () => {
  failOnUnhandledRejections()

  it('has every value, then the end of the source', async () => {
    expect(await all(iterate(of(1, 2, 3)))).to.deep.equal([1, 2, 3])
    const failing = iterate(throwError(() => new Error('of the source')))
    expect(await failing.next().catch((error: Error) => error.message)).to.equal('of the source')
    expect(await failing.next()).to.deep.equal({ done: true, value: undefined })
  })

  it('subscribes at once, and unsubscribes when the loop ends', async () => {
    const source = new Subject<number>()
    const values = iterate(source)
    source.next(1)
    source.next(2)
    for await (const value of values) {
      expect(value).to.equal(1)
      break
    }
    expect(source.observed).to.equal(false)
    expect(await values.next()).to.deep.equal({ done: true, value: undefined })
  })

  it('serves several reads at once in order', async () => {
    const source = new Subject<number>()
    const values = iterate(source)
    const reads = [values.next(), values.next(), values.next()]
    for (const n of [1, 2]) source.next(n)
    source.complete()
    expect((await Promise.all(reads)).map(({ value }) => value)).to.deep.equal([1, 2, undefined])
  })

  it('R2: says that a loop is too slow, after the values that it had room for', async () => {
    const source = new Subject<number>()
    const values = iterate(source)
    for (let n = 0; n < 2000; n++) source.next(n)
    expect(source.observed).to.equal(false)
    for (let n = 0; n < 1024; n++) expect((await values.next()).value).to.equal(n)
    await refused(values.next(), 'OVERLOADED')
    expect((await values.next()).done).to.equal(true)
  })

  it('latest: has the last value of those that came meanwhile', async () => {
    const source = new Subject<number>()
    const values = iterate(source, { slow: 'latest' })
    for (let n = 0; n < 10; n++) source.next(n)
    expect((await values.next()).value).to.equal(9)
    source.next(10)
    source.complete()
    expect(await all(values)).to.deep.equal([10])
  })

  it('buffer: has the last n, after a record of how many are missing', async () => {
    const source = new Subject<number>()
    const values = iterate(source, { slow: { buffer: 2 } })
    for (let n = 0; n < 5; n++) source.next(n)
    expect((await values.next()).value).to.deep.equal(new Overflow(3))
    expect((await values.next()).value).to.equal(3)
    for (let n = 5; n < 8; n++) source.next(n)
    source.complete()
    expect(await all(values)).to.deep.equal([new Overflow(2), 6, 7])
  })

  it('pause: unsubscribes meanwhile, and sees each state once', async () => {
    const source = new BehaviorSubject(1)
    const values = iterate(source, { slow: 'pause' })
    expect(source.observed).to.equal(false)
    expect((await values.next()).value).to.equal(1)
    const second = values.next()
    await settled()
    expect(source.observed).to.equal(true)
    source.next(2)
    expect((await second).value).to.equal(2)
    expect(source.observed).to.equal(false)
    for (const n of [3, 4]) source.next(n)
    expect((await values.next()).value).to.equal(4)
    await values.return!()
    expect(source.observed).to.equal(false)
  })

  it('pause: resumes after the last value where the source can', async () => {
    const history = [10, 11, 12, 13]
    const since = (last: number | undefined) =>
      new Observable<number>(subscriber => {
        for (const each of history) if (each > (last ?? 0)) subscriber.next(each)
      })
    const values = iterate(since, { slow: 'pause' })
    for (const expected of history) expect((await values.next()).value).to.equal(expected)
    await values.return!()
  })

  it('pause: costs a client no reads while the loop works', async () => {
    const w = await world()
    w.ensemble.create('/a', '1')
    const seen: (string | undefined)[] = []
    for await (const { value } of iterate(w.zk.data$('/a'), { slow: 'pause' })) {
      seen.push(value)
      const { length } = w.channel.sent
      for (const next of ['2', '3', '4']) w.ensemble.set('/a', `${value}${next}`)
      await settled()
      expect(w.channel.sent.length).to.equal(length)
      if (seen.length === 3) await w.zk.close()
    }
    expect(seen).to.deep.equal(['1', '14', '144'])
  })

  it('ends with ABORTED, at once, and without a listener left', async () => {
    const controller = new AbortController()
    const source = new Subject<number>()
    const values = iterate(source, { signal: controller.signal })
    const waiting = values.next()
    controller.abort('enough')
    expect((await refused(waiting, 'ABORTED')).cause).to.equal('enough')
    expect(source.observed).to.equal(false)
    expect((await values.next()).done).to.equal(true)
    await refused(iterate(NEVER, { signal: controller.signal }).next(), 'ABORTED')
  })

  it('refuses what it cannot do', () => {
    const wrong: unknown[][] = [
      [undefined],
      [of(1), { slow: 'fast' }],
      [of(1), { slow: { buffer: 0 } }],
      [of(1), { slow: null }],
      [of(1), { signal: {} }],
      [of(1), { buffer: 5 }],
    ]
    for (const given of wrong)
      expect(() => (iterate as (...given: unknown[]) => unknown)(...given), JSON.stringify(given))
        .to.throw()
        .with.property('code', 'BAD_ARGUMENTS')
  })
})
