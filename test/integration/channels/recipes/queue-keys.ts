/** The queue: items with a key, the calls of an operator, and a concurrency that changes. */
import { expect } from 'chai'
import { BehaviorSubject } from 'rxjs'
import { json, op } from '../../../../lib/index.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'
import { queuesOn } from './queues.ts'

const ROOT = '/queues/a'
const HOUR_MS = 3_600_000
const NONE = { waiting: 0, delayed: 0, running: 0, dead: 0 }

export const queueKeysSuite = suite('Queue with keys and controls', ({ bench, it }) => {
  const { queueAt, drain } = queuesOn(bench)

  async function expectNothingLeft(): Promise<void> {
    const zk = await bench.client(1)
    await zk.sync()
    for (const folder of ['entries', 'taken', 'delayed', 'dead', 'keys'])
      expect(await zk.getChildren(`${ROOT}/${folder}`), folder).to.deep.equal([])
  }

  it('K21: replaces the value, priority and delay of an item that waits or is delayed', async () => {
    const [one, two] = [await queueAt(1), await queueAt(2)]
    await one.put('first')
    await one.put('a1', { key: 'a' })
    await one.put('b1', { key: 'b' })
    await one.put('c1', { key: 'c', delay: HOUR_MS })
    await one.put('d1', { key: 'd' })
    await one.put('last')
    expect([await two.status('a'), await two.status('c')]).to.deep.equal(['waiting', 'delayed'])
    await two.put('a2', { key: 'a' })
    await two.put('b2', { key: 'b', priority: 1 })
    await two.put('c2', { key: 'c' })
    await two.put('d2', { key: 'd', delay: HOUR_MS })
    await one.put('d3', { key: 'd', delay: HOUR_MS })
    expect(await one.counts()).to.deep.equal({ ...NONE, waiting: 5, delayed: 1 })
    expect(await drain(one)).to.deep.equal(['b2', 'first', 'a2', 'last', 'c2'])
    expect([await two.cancel('d'), await two.cancel('d'), await two.status('d')]).to.deep.equal([
      true,
      false,
      undefined,
    ])
    await expectNothingLeft()
  })

  it('K24: lists items, and removes those that no later put has replaced', async () => {
    const [one, two] = [await queueAt(1), await queueAt(2)]
    await one.putAll(['running', 'retried'])
    await one.put('old', { key: 'a' })
    const running = await one.take()
    await (await one.take()).retry({ delay: HOUR_MS, reason: new Error('no route') })
    const items = await two.items()
    expect(items.map(({ value, status, lastError }) => [value, status, lastError])).to.deep.equal([
      ['running', 'running', undefined],
      ['retried', 'delayed', 'no route'],
      ['old', 'waiting', undefined],
    ])
    await one.put('new', { key: 'a' })
    expect(await Promise.all(items.map(item => two.remove(item)))).to.deep.equal([false, true, false])
    expect(await two.remove(items[0]!, { running: true })).to.equal(true)
    expect((await bench.run(running.lease.lost))!.code).to.equal('LEASE_LOST')
    expect(await drain(one)).to.deep.equal(['new'])
    await expectNothingLeft()
  })

  it('K21: runs a running item once more with the last value, however its delivery ends', async () => {
    const [one, two] = [await queueAt(1), await queueAt(2)]
    await one.put(0, { key: '' })
    let item = await one.take()
    const ends = [
      () => item.done(),
      () => item.done([op.create('/result', { of: item.value })]),
      () => item.retry({ delay: HOUR_MS }),
      () => item.fail('of no use'),
      () => item.lease.release(),
    ]
    for (const [index, end] of ends.entries()) {
      await two.put('replaced', { key: '', delay: HOUR_MS })
      await two.put(index + 1, { key: '' })
      expect([await two.status(''), await two.cancel(''), await two.size()]).to.deep.equal(['running', false, 1])
      await refused(two.take({ timeout: 0 }), 'OPERATION_TIMEOUT')
      await end()
      item = await two.take()
      expect([item.value, item.deliveries]).to.deep.equal([index + 1, 1])
    }
    await item.done()
    expect((await (await bench.client(2, { codec: json })).get('/result')).value).to.deep.equal({ of: 1 })
    await expectNothingLeft()
  })

  it('K21: gives the next run the priority and the delay of its put', async () => {
    const queue = await queueAt(1)
    await queue.put('a1', { key: 'a', priority: 900 })
    await queue.put('b1', { key: 'b', priority: 900 })
    const items = [await queue.take(), await queue.take()]
    await queue.put('other')
    await queue.put('a2', { key: 'a', priority: 1 })
    await queue.put('b2', { key: 'b', delay: HOUR_MS })
    for (const item of items) await item.done()
    expect(await queue.counts()).to.deep.equal({ ...NONE, waiting: 2, delayed: 1 })
    expect(await drain(queue)).to.deep.equal(['a2', 'other'])
  })

  it('K21: replaces an item that has failed or is dead, and counts from zero', async () => {
    const queue = await queueAt(1, { deliveriesMax: 2 })
    await queue.put(1, { key: 'a' })
    for (const [value, delay] of [
      [2, 0],
      [3, HOUR_MS],
    ] as const) {
      await (await queue.take()).retry({ delay })
      await queue.put(value, { key: 'a' })
    }
    await (await queue.take()).retry()
    await (await queue.take()).retry()
    const [letter] = await queue.dead()
    expect([letter!.value, await queue.status('a')]).to.deep.equal([3, 'dead'])
    await queue.put(4, { key: 'a' })
    await refused(queue.putBack(letter!), 'NO_NODE')
    const item = await queue.take()
    expect([item.value, item.deliveries]).to.deep.equal([4, 1])
    await item.fail('of no use')
    await queue.putBack((await queue.dead())[0]!)
    expect(await queue.status('a')).to.equal('waiting')
    await (await queue.take()).fail('of no use')
    await queue.discard((await queue.dead())[0]!)
    await expectNothingLeft()
  })

  it('K21: has one item for the concurrent puts of several processes, also when it is full', async () => {
    const queues = await Promise.all([1, 2, 3].map(id => queueAt(id, { sizeMax: 2 })))
    const putAll = (delay: number) =>
      Promise.all(queues.flatMap(queue => upTo(10).map(n => queue.put(n, { key: `${n % 2}`, delay }))))
    await bench.run(putAll(HOUR_MS))
    await bench.run(putAll(0))
    await refused(queues[0]!.put(0, { key: 'third' }), 'QUEUE_FULL')
    expect(await drain(queues[0]!)).to.have.members([9, 10])
    await expectNothingLeft()
  })

  it('K22: delivers nothing during a pause, while running items finish and puts go on', async () => {
    const [one, two] = [await queueAt(1), await queueAt(2)]
    await one.put('running')
    const running = await one.take()
    const waiting = one.take()
    await bench.settle()
    for (const _ of upTo(2)) await two.pause()
    await two.put('later')
    await running.done()
    await refused((await queueAt(3)).take({ timeout: 0 }), 'OPERATION_TIMEOUT')
    expect([await one.isPaused(), await one.counts()]).to.deep.equal([true, { ...NONE, waiting: 1 }])
    for (const _ of upTo(2)) await two.resume()
    const item = await bench.run(waiting)
    expect([item.value, item.deliveries, await one.isPaused()]).to.deep.equal(['later', 1, false])
  })

  it('K22: purges what waits or is delayed, and puts all dead letters back in their order', async () => {
    const [one, two] = [await queueAt(1), await queueAt(2)]
    await one.put('dead 1')
    await one.put('dead 2', { key: 'dead' })
    await one.putAll(['dead 3', 'running', 'retried'])
    for (const _ of upTo(3)) await (await one.take()).fail('of no use')
    const running = await one.take()
    await (await one.take()).retry({ delay: HOUR_MS })
    await one.putAll(upTo(400))
    await one.put('keyed', { key: 'a' })
    await one.put('delayed', { key: 'b', delay: HOUR_MS })
    expect(await two.counts()).to.deep.equal({ waiting: 401, delayed: 2, running: 1, dead: 3 })
    expect([await two.purge(), await two.putBackAll()]).to.deep.equal([403, 3])
    expect(await two.status('dead')).to.equal('waiting')
    await running.done()
    expect(await drain(two)).to.deep.equal(['dead 1', 'dead 2', 'dead 3'])
    await expectNothingLeft()
  })

  it('K23: follows a concurrency that changes', async () => {
    const queue = await queueAt(1)
    await queue.putAll(upTo(10))
    const concurrency = new BehaviorSubject(3)
    const stop = new AbortController()
    const finishes: (() => void)[] = []
    const handle = () => new Promise<void>(resolve => finishes.push(resolve))
    const working = queue.work(handle, { concurrency, signal: stop.signal })
    await bench.until(() => finishes.length === 3)
    concurrency.next(2)
    finishes[0]!()
    await bench.settle()
    expect(finishes).to.have.length(3)
    finishes[1]!()
    await bench.until(() => finishes.length === 4)
    concurrency.next(0)
    for (const finish of finishes) finish()
    await bench.settle()
    expect(finishes).to.have.length(4)
    concurrency.next(5)
    await bench.until(() => finishes.length === 9)
    stop.abort()
    for (const finish of finishes) finish()
    await bench.run(working)
    expect(await queue.counts()).to.deep.equal({ ...NONE, waiting: 1 })
  })
})
