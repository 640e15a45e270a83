/** When an item comes again, at which position, and what its dead letter says. */
import { expect } from 'chai'
import { type Client, json } from '../../../../lib/index.ts'
import { Queue, type QueueItem, type QueueOptions } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { crashOf } from '../../../support/peers/client-crash.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'
import { Heard, refused } from '../../../support/refusal.ts'

describe('the retries of a queue', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>
  let heard: Heard

  beforeEach(async () => {
    heard = new Heard()
    ensemble = await openEnsemble(3, { seed: 1, logger: () => heard })
    zk = await open()
    queue = new Queue(zk, '/q')
  })
  afterEach(() => ensemble.close())

  const open = (id = 1) => ensemble.client<unknown>(id, { codec: json })
  const fail = () => Promise.reject(new Error('down'))

  async function drain(from: Queue<unknown>): Promise<unknown[]> {
    const values: unknown[] = []
    await ensemble.run(resultOf(from.work(({ value }) => values.push(value), { timeout: 3000 })))
    return values
  }

  const endings: Record<string, (item: QueueItem<unknown>) => Promise<unknown>> = {
    retry: item => item.retry(),
    'a retry with a delay': item => item.retry({ delay: 100 }),
    postpone: item => item.postpone(0),
    'a release': item => item.lease.release(),
  }
  for (const [name, end] of Object.entries(endings))
    for (const isOther of [false, true])
      it(`go behind the items of their priority after ${name}, for ${isOther ? 'a new' : 'the same'} taker`, async () => {
        await queue.put('fails')
        await queue.put('fails too', { key: 'a' })
        await queue.put('healthy')
        await queue.put('less urgent', { priority: 101 })
        const [first, second] = [await queue.take(), await queue.take()]
        const ids = await zk.getChildren('/q/entries')
        await end(second)
        await ensemble.advance(10)
        await end(first)
        await ensemble.advance(200)
        expect(await zk.getChildren('/q/entries')).to.have.members(ids)
        const taker = isOther ? new Queue(await open(2), '/q') : queue
        expect(await drain(taker)).to.deep.equal(['healthy', 'fails too', 'fails', 'less urgent'])
      })

  it('stay ahead of the items that are put after they are due', async () => {
    await queue.putAll(['fails', 'earlier'])
    await (await queue.take()).retry()
    await queue.put('later')
    expect(await drain(new Queue(await open(2), '/q'))).to.deep.equal(['earlier', 'fails', 'later'])
  })

  it('go behind the items that are put during their delay', async () => {
    await queue.put('fails')
    await (await queue.take()).retry({ delay: 1000 })
    await queue.putAll([1, 2])
    await ensemble.advance(2000)
    expect(await drain(queue)).to.deep.equal([1, 2, 'fails'])
  })

  it('let no item overtake the healthy ones twice, while other items keep coming back', async () => {
    await queue.putAll([...upTo(12), 'healthy'])
    const seen: unknown[] = []
    const handle = async (item: QueueItem<unknown>) => {
      seen.push(item.value)
      await new Promise<void>(resolve => ensemble.clock.schedule(Number(item.value) || 0, resolve))
      if (!seen.includes('healthy')) await item.retry()
    }
    await ensemble.run(resultOf(queue.work(handle, { concurrency: 6, timeout: 1000 })))
    expect(seen.slice(0, 13)).to.deep.equal([...upTo(12), 'healthy'])
  })

  for (const how of ['stop', 'crash'])
    it(`keep their position after a ${how}`, async () => {
      await queue.putAll(['fails', 'first', 'second'])
      await (await queue.take()).retry()
      await queue.put('later')
      const client = await open(2)
      const stop = new AbortController()
      const crash = crashOf(client)
      const obey = ({ lease }: QueueItem<unknown>) => new Promise(end => lease.signal.addEventListener('abort', end))
      const working = resultOf(new Queue(client, '/q').work(obey, { signal: stop.signal, concurrency: 3 }))
      await ensemble.advance(1000)
      if (how === 'stop') stop.abort()
      else void crash()
      await ensemble.run(working)
      await ensemble.advance(60_000)
      expect(await drain(queue)).to.deep.equal(['first', 'second', 'fails', 'later'])
    })

  const throws = () => expect.fail('a bug')
  for (const [name, backoff, seconds] of [
    ['by default', undefined, [1, 2, 4]],
    ['for a number', 30_000, [30, 30, 30]],
    ['for a function', (failures: number) => failures * 100_000, [100, 200, 300]],
    ['for a function that throws', throws, [1, 2, 4]],
    ['for a function that rejects', fail as never, [1, 2, 4]],
    ['for a function that returns no time', () => Number.NaN, [1, 2, 4]],
  ] as const)
    it(`wait ${seconds} s ${name}`, async () => {
      queue = new Queue(zk, '/q', { attempts: 4, backoff })
      await queue.put(1)
      const times: number[] = []
      void resultOf(queue.work(() => times.push(ensemble.clock.now()) && fail()))
      await ensemble.advance(seconds[0] + seconds[1] + seconds[2] === 7 ? 10_000 : 700_000)
      expect(times.slice(1).map((time, at) => Math.round((time - times[at]!) / 1000))).to.deep.equal(seconds)
      expect(await queue.counts()).to.include({ dead: 1 })
      expect(heard.lines.join().includes('backoff of a queue')).to.equal(name.includes('that'))
    })

  it('handle the rejection of an async backoff, and name the forms of the option', async () => {
    const rejection = fail()
    let isHandled = false
    rejection.catch(() => undefined)
    rejection.catch = () => {
      isHandled = true
      return rejection
    }
    queue = new Queue(zk, '/q', { backoff: () => rejection as never })
    await queue.put(1)
    void resultOf(queue.work(fail))
    await ensemble.advance(100)
    expect(isHandled).to.equal(true)
    expect(() => new Queue(zk, '/q', { backoff: { delay: 1 } as never })).to.throw('a number of ms, or a function')
  })

  it('refuse wrong options, and a wrong delay of postpone', async () => {
    const wrong = [
      { attempts: 0 },
      { attempts: 1.5 },
      { attempts: 3, deliveriesMax: 3 },
      { backoff: -1 },
      { backoff: '1' },
      { schema: {} },
    ]
    for (const options of wrong as QueueOptions[])
      await refused((async () => new Queue(zk, '/q', options))(), 'BAD_ARGUMENTS')
    await queue.put(1)
    const item = await queue.take()
    for (const delay of [undefined, -1, Number.NaN, { delay: 1 }] as never[])
      await refused(item.postpone(delay), 'BAD_ARGUMENTS')
    await item.done()
    await refused(item.postpone(0), 'ABORTED')
  })

  it('end in a dead letter with the causes of its error, which QUEUE_FULL counts', async () => {
    queue = new Queue(zk, '/q', { attempts: 1, sizeMax: 2 })
    await queue.putAll([1, 2])
    const refusal = new Error('ECONNREFUSED')
    const error = new Error('fetch failed', { cause: new AggregateError([refusal, 'no route']) })
    refusal.cause = error
    await (await queue.take()).retry({ reason: error })
    expect((await queue.dead())[0]!.reason).to.equal('fetch failed: ECONNREFUSED: no route')
    expect((await refused(queue.put(3), 'QUEUE_FULL')).message).to.match(/2 items, 1 of them dead.*discardAll/)
  })
})
