/** The queue when takers die, sessions expire and answers are lost. */
import { expect } from 'chai'
import { filter, firstValueFrom } from 'rxjs'
import { json, op, raw, ZooKeeperError } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { shareStubsWithRecipes } from '../../../support/peers/one-view.ts'
import { suite } from '../suite.ts'
import { queuesOn } from './queues.ts'

export const queueFaultsSuite = suite('Queue under faults', ({ bench, it, simulated }) => {
  const { queueAt, drain } = queuesOn(bench)

  it('delivers an item again when its taker is killed, cut off, or gives it back', { faults: [1, 2] }, async () => {
    const [one, two, three] = [await queueAt(1), await queueAt(2), await queueAt(3)]
    await three.put('a')
    const first = await one.take()
    const waiting = two.take()
    await bench.settle()
    bench.kill(1)
    const second = await bench.run(waiting)
    expect([second.value, second.deliveries]).to.deep.equal(['a', 2])
    expect(second.lease.fence).to.be.above(first.lease.fence)
    await bench.restart(1)
    await bench.settle(5_000)

    let lostAt = 0
    second.lease.signal.addEventListener('abort', () => {
      lostAt = bench.clock.now()
    })
    bench.cut(2)
    const third = await bench.run(three.take())
    expect(lostAt).to.be.above(0).and.below(bench.clock.now())
    expect(await resultOf(second.done())).to.equal('LEASE_LOST')
    bench.heal()

    await third[Symbol.asyncDispose]()
    const fourth = await three.take()
    expect([fourth.value, fourth.deliveries]).to.deep.equal(['a', 4])
    await fourth.done()
    expect(await three.size()).to.equal(0)
  })

  it('does not mistake a failed step of the caller for an item that is already done', async () => {
    const zk = await bench.client(1, { codec: json })
    const queue = new Queue(zk, '/queues/a')
    await queue.put(1)
    const item = await queue.take()
    const multi = zk.multi.bind(zk)
    Object.assign(zk, {
      multi: async () => {
        Object.assign(zk, { multi })
        throw new ZooKeeperError('CONNECTION_LOSS', 'the request was lost', { outcome: 'unknown' })
      },
    })
    const error = await bench.run(item.done([op.set('/missing', 1)]).catch(error => error))
    expect([error?.code, error?.index]).to.deep.equal(['NO_NODE', 0])
    expect(error.message).to.match(/done: step 0 \(set \/missing\) failed, so the item is delivered again$/)
    expect((await queue.take()).deliveries).to.equal(2)
  })

  it('leaves no reservation of a failed put, even if its deletion is lost', async () => {
    const zk = await bench.client(1, { codec: json })
    shareStubsWithRecipes(zk)
    const remove = zk.delete.bind(zk)
    let lost = 0
    Object.assign(zk, {
      delete: async (...given: Parameters<typeof remove>) => {
        if (lost++ > 0) return remove(...given)
        throw new ZooKeeperError('CONNECTION_LOSS', 'the request was lost', { outcome: 'unknown' })
      },
    })
    expect(await resultOf(new Queue(zk, '/queues/a').put('x'.repeat(2 ** 21)))).to.equal('DATA_TOO_LARGE')
    await bench.settle(1_000)
    expect(lost).to.be.above(1)
    expect(await zk.getChildren('/queues/a/puts')).to.deep.equal([])
  })

  it('makes an item a dead letter after its last delivery, even if it kills its takers', { faults: [1] }, async () => {
    const two = await queueAt(2, { deliveriesMax: 2 })
    await two.put('poison')
    for (const id of [1, 1]) {
      await (await queueAt(id, { deliveriesMax: 2 })).take()
      await bench.settle()
      bench.kill(id)
      // On real time, an earlier restart would deliver what the killed client sent as it closed.
      await bench.run(firstValueFrom(two.taken$.pipe(filter(taken => taken.length === 0))))
      await bench.restart(id)
      await bench.settle(30_000)
    }
    expect(await drain(two)).to.deep.equal([])
    const [letter, ...others] = await two.dead()
    expect(letter).to.include({ value: 'poison', priority: 100, deliveries: 3, taker: '2' })
    expect(letter!.reason).to.match(/^not done in 2 deliveries\. In 2 of them, the worker's session or lease was lost/)
    expect(others).to.deep.equal([])

    await two.putBack(letter!)
    expect(await two.dead()).to.deep.equal([])
    const item = await two.take()
    expect([item.value, item.deliveries]).to.deep.equal(['poison', 1])
    await item.fail(new Error('no such customer'))
    const [again] = await two.dead()
    expect(again!.reason).to.equal('no such customer')
    await two.discard(again!)
    expect(await two.size()).to.equal(0)
    expect(await resultOf(two.discard(again!))).to.equal('NO_NODE')
  })

  simulated('puts an item once, whenever the answer is lost', async () => {
    const zk = await bench.client(1, { codec: json, timeout: 500 })
    const queue = new Queue(zk, '/queues/a')
    await queue.put('first')
    await drain(queue)
    for (let cutAfterMs = 0; cutAfterMs < 6; cutAfterMs += 0.5) {
      const putting = queue.put(cutAfterMs, { timeout: 60_000 })
      await bench.advance(cutAfterMs)
      bench.cut(1)
      await bench.advance(3_000)
      bench.heal()
      await bench.run(putting)
      expect(await drain(queue), `cut after ${cutAfterMs} ms`).to.deep.equal([cutAfterMs])
    }
  })

  simulated('takes and ends an item once, whenever an answer is lost', async () => {
    const zk = await bench.client(1, { codec: json, timeout: 500 })
    const queue = new Queue(zk, '/queues/a')
    const values = Array.from({ length: 12 }, (_, index) => index)
    await queue.putAll(values)
    await zk.create('/done')
    const cut = async <R>(afterMs: number, work: Promise<R>): Promise<R> => {
      await bench.advance(afterMs)
      bench.cut(1)
      await bench.advance(3_000)
      bench.heal()
      return bench.run(work)
    }
    for (const value of values) {
      const item = await cut(value / 2, queue.take())
      expect([item.value, item.deliveries]).to.deep.equal([value, 1])
      await cut(value / 2, item.done([op.create('/done/n-', value, { sequential: true })]))
    }
    expect(await queue.size()).to.equal(0)
    expect(await zk.getChildren('/done')).to.have.length(values.length)
    expect(await zk.getChildren('/queues/a/taken')).to.deep.equal([])
  })

  it('continues with the next session of its client', { faults: [1] }, async () => {
    const zk = await bench.client(1, { codec: json, onExpiry: 'renew' })
    const [one, two] = [new Queue(zk, '/queues/a', { name: 'one' }), await queueAt(2)]
    await two.put('a')
    const item = await one.take()
    const waiting = one.take()
    bench.cut(1)
    expect((await bench.run(item.lease.lost))?.code).to.equal('LEASE_LOST')
    await bench.expiry()
    bench.heal()
    const again = await bench.run(waiting)
    expect([again.value, again.deliveries]).to.deep.equal(['a', 2])
    await again.done()
    await two.put('b')
    expect((await one.take()).value).to.equal('b')
  })

  it('ends with its client', { faults: [2] }, async () => {
    const zk = await bench.client(1, { codec: json })
    const queue = new Queue(zk, '/queues/a')
    const waiting = resultOf(queue.take())
    const working = resultOf(queue.work(() => undefined))
    await bench.settle(1_000)
    await zk.close()
    expect(await Promise.all([waiting, working])).to.deep.equal(['CLOSED', 'undefined'])
    expect(await resultOf(queue.take())).to.equal('CLOSED')
    expect(await resultOf(queue.work(() => undefined))).to.equal('CLOSED')

    const expiring = new Queue(await bench.client(2, { codec: json }), '/queues/a')
    const late = resultOf(expiring.take())
    await bench.settle(1_000)
    bench.cut(2)
    await bench.expiry()
    bench.heal()
    expect(await bench.run(late)).to.equal('SESSION_EXPIRED')
  })

  simulated('reports that a put may have taken effect', async () => {
    const zk = await bench.client(1, { codec: json })
    // A put writes encoded values.
    const withCodec = zk.withCodec.bind(zk)
    const writer = withCodec(raw)
    const multi = writer.multi.bind(writer)
    Object.assign(zk, { withCodec: (codec: typeof raw) => (codec === raw ? writer : withCodec(codec)) })
    Object.assign(writer, {
      multi: (...given: Parameters<typeof multi>) => {
        if (given[0].some(({ path }) => path.includes('/entries/'))) bench.clock.schedule(0, () => bench.cut(1))
        return multi(...given)
      },
    })
    const putting = new Queue(zk, '/queues/a').put('a', { timeout: 2_000 }).catch((error: ZooKeeperError) => error)
    expect(await bench.run(putting)).to.include({ code: 'OPERATION_TIMEOUT', outcome: 'unknown' })
  })
})
