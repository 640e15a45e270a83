/** The transactions that the items of a queue share. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { getEventListeners } from 'node:events'
import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { Client, json, type MultiOp, op, READ_ACL_UNSAFE, text, ZooKeeperError } from '../../../../lib/index.ts'
import { Queue, type QueueItem, Topic } from '../../../../lib/recipes/index.ts'
import { QueueTaker } from '../../../../lib/recipes/queue/queue-taker.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'

type Kind = 'put' | 'claim' | 'finish'
type Hook = (send: () => Promise<unknown>) => Promise<unknown>

const STEPS: Record<Kind, RegExp> = {
  put: /^create \/q\/entries\/[^/]+$/,
  claim: /^create \/q\/entries\/.+\//,
  finish: /^delete \/q\/entries\/[^/]+$/,
}

/** Two of these do not fit into one write. */
const LARGE = 'x'.repeat(300_000)

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

describe('the batches of a queue', () => {
  const { multi } = Client.prototype
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>
  /** The number of items in each transaction. */
  let sizes: Record<Kind, number[]>
  /** Each replaces the next transaction of its kind. */
  let next: Partial<Record<Kind, Hook | undefined>>

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1, { codec: json, identities: [] })
    queue = new Queue(zk, '/q')
    sizes = { put: [], claim: [], finish: [] }
    next = {}
    Client.prototype.multi = function (this: Client, steps: MultiOp<never>[], options: never) {
      const send = () => multi.call(this, steps, options)
      for (const kind of ['put', 'claim', 'finish'] as const) {
        const size = steps.filter(step => STEPS[kind].test(`${step.kind} ${step.path}`)).length
        if (size === 0) continue
        sizes[kind].push(size)
        const hook = next[kind]
        next[kind] = undefined
        if (hook !== undefined) return hook(send)
      }
      return send()
    } as unknown as typeof multi
  })
  afterEach(() => {
    Client.prototype.multi = multi
    return ensemble.close()
  })

  const drain = (concurrency: number, handle: (item: QueueItem<unknown>) => unknown = () => undefined) =>
    ensemble.run(resultOf(queue.work(handle, { concurrency, timeout: 200 })))
  const values = async () =>
    Promise.all((await zk.getChildren('/q/entries')).map(async id => (await zk.get(`/q/entries/${id}`)).value))
  const errorOf = (call: Promise<unknown>) =>
    call.then(
      () => '',
      ({ code, outcome }) => `${code} ${outcome}`,
    )
  const loseAnswer =
    (code: 'CONNECTION_LOSS' | 'SESSION_EXPIRED' = 'CONNECTION_LOSS'): Hook =>
    async send => {
      await send()
      throw new ZooKeeperError(code, 'the answer was lost', { outcome: 'unknown' })
    }

  for (const pendingBytesMax of [20_000, 300_000])
    it(`stay within a pendingBytesMax of ${pendingBytesMax}, as do those of a topic`, async () => {
      const limited = await ensemble.client<unknown>(1, { codec: json, pendingBytesMax })
      const [jobs, news] = [new Queue(limited, '/q'), new Topic(limited, '/news')]
      const all = range(60).map(at => `${at}`.padEnd(8000))
      await ensemble.run(Promise.all(all.map(value => jobs.put(value, { timeout: 5000 }))))
      expect(await values()).to.deep.equal(all)
      expect(Math.max(...sizes.put)).to.equal(pendingBytesMax === 20_000 ? 1 : 4)
      await ensemble.run(Promise.all(all.map(value => news.publish(value, { timeout: 5000 }))))
    })

  it('leave no listener on the signal of a take', async () => {
    const { take } = QueueTaker.prototype
    const { signal } = new AbortController()
    QueueTaker.prototype.take = function (_, running) {
      return take.call(this, signal, running)
    }
    try {
      await queue.put(1)
      await (await queue.take()).done()
    } finally {
      QueueTaker.prototype.take = take
    }
    expect(getEventListeners(signal, 'abort')).to.deep.equal([])
  })

  it('hold each value as it was at the call', async () => {
    const reused = new Queue(zk, '/reused')
    const value = { n: 0 }
    await Promise.all([1, 2, 3].map(n => reused.put(Object.assign(value, { n }))))
    for (const n of [1, 2, 3]) expect((await reused.take()).value).to.deep.equal({ n })
  })

  it('are one put for all objects, and one finish for all slots, and each item has its own claim', async () => {
    await Promise.all(range(20).map(n => new Queue(zk, '/q').put(n, { priority: 20 - n })))
    const seen: unknown[] = []
    await drain(8, ({ value }) => seen.push(value))
    expect(sizes).to.deep.equal({ put: [20], claim: Array(20).fill(1), finish: [8, 8, 4] })
    expect(seen).to.deep.equal(range(20).reverse())
  })

  it('give idle workers equal shares, and none more than it runs', async () => {
    const takers = new Map<number, string>()
    for (const name of ['a', 'b'])
      void resultOf(
        new Queue(zk, '/q', { name }).work(({ lease }) => takers.set(lease.fence, name) && lease.lost, {
          concurrency: 5,
        }),
      )
    await ensemble.advance(100)
    await queue.putAll(range(6))
    await ensemble.advance(100)
    const byClaim = [...takers].sort(([one], [other]) => one - other).map(([, name]) => name)
    expect(byClaim.slice(0, 4).join('')).to.equal('aaab')
    await queue.putAll(range(20))
    await ensemble.advance(100)
    expect(await zk.getChildren('/q/taken')).to.have.length(10)
  })

  it('leave out a done() with steps', async () => {
    await queue.putAll(range(4))
    await drain(4, item => item.value === 1 && item.done([op.create('/result')]))
    expect(sizes.finish).to.have.members([1, 3])
  })

  it('R2: are bounded in bytes', async () => {
    await Promise.all([30, 30, 30, 400, 400, 400].map(kB => queue.put('x'.repeat(kB * 1000))))
    await drain(6)
    expect(sizes).to.deep.include({ put: [4, 1, 1], finish: [5, 1] })
  })

  it('R2: are smaller if the limit of the server is unknown', async () => {
    Object.assign(internalsOf(zk), { hasZxidChecks: false })
    await Promise.all([30, 30, 30, 400].map(kB => queue.put('x'.repeat(kB * 1000))))
    expect(sizes.put).to.deep.equal([2, 1, 1])
  })

  it('R2: are bounded in steps', async () => {
    await Promise.all(range(700).map(n => queue.put(n)))
    expect(sizes.put).to.have.length(2)
  })

  for (const [priority, order] of [
    [1, [0, 'other', 1, 2, 3]],
    [200, [0, 1, 2, 3, 'other']],
  ] as const)
    it(`K7: let a later put overtake large ones only if it is more urgent: priority ${priority}`, async () => {
      const ended: unknown[] = []
      const put = (name: unknown, priority = 100) => queue.put(LARGE, { priority }).then(() => ended.push(name))
      let other: Promise<unknown> | undefined
      next.put = send => {
        other = put('other', priority)
        return send()
      }
      await Promise.all(range(4).map(n => put(n)))
      await other
      expect(ended).to.deep.equal(order)
    })

  for (const priority of [1, 200])
    it(`K7: let no put of priority ${priority} overtake small ones, even behind large ones`, async () => {
      const values = [LARGE, LARGE, LARGE, ...range(700)]
      let ended = 0
      const earlier = values.map(value => queue.put(value).then(() => ended++))
      const [before] = await Promise.all([queue.put('end', { priority }).then(() => ended), ...earlier])
      expect(before).to.equal(values.length)
    })

  it('let several small puts overtake large ones together', async () => {
    await Promise.all([...range(3).map(() => queue.put(LARGE)), ...range(3).map(n => queue.put(n, { priority: 1 }))])
    expect(sizes.put).to.deep.equal([1, 4, 1])
  })

  it('give a bulk every second write while other puts overtake it', async () => {
    const ended: number[] = []
    const priorities = [9, 9, 9, 9, 9, 3, 2, 1]
    await Promise.all(priorities.map(priority => queue.put(LARGE, { priority }).then(() => ended.push(priority))))
    expect(ended).to.deep.equal([9, 1, 9, 2, 9, 3, 9, 9])
  })

  it('K7: let no put take the space of an earlier one', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 3 })
    const ends = await Promise.all([9, 9, 9, 1].map(priority => errorOf(small.put(LARGE, { priority }))))
    expect(ends).to.deep.equal(['', '', '', 'QUEUE_FULL not-applied'])
  })

  it('K7: let no put overtake by the free space of an earlier round', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 3 })
    await small.put(0)
    await queue.put(1)
    const ends = await Promise.all([small.put(1n), small.put(LARGE), small.put(3, { priority: 1 })].map(errorOf))
    expect(ends).to.deep.equal(['CODEC_ERROR not-applied', '', 'QUEUE_FULL not-applied'])
  })

  it('decode each item in the async context of its own take', async () => {
    const callers = new AsyncLocalStorage<number>()
    const own = new Queue(zk.withCodec({ ...json, decode: () => callers.getStore() }), '/q')
    await queue.putAll(range(4))
    const items = await Promise.all(range(4).map(n => callers.run(n, () => own.take())))
    callers.disable()
    expect(items.map(({ value }) => value)).to.deep.equal(range(4))
  })

  it('end a take that gives up behind one that waits, and serve the others in order', async () => {
    const [first, second, third] = [queue.take(), queue.take({ timeout: 100 }), queue.take()]
    expect(await resultOf(second)).to.equal('OPERATION_TIMEOUT')
    await queue.putAll(range(2))
    expect([(await first).value, (await third).value]).to.deep.equal([0, 1])
  })

  it('K6: leave no znode of a waiting take when it rejects', async () => {
    const left = await queue.take({ timeout: 100 }).catch(() => zk.getChildren('/q/takers'))
    expect(left).to.deep.equal([])
  })

  it('K6: leave no item locked, in whichever microtask of its delivery a take gives up', async () => {
    for (const microtasks of range(20)) {
      const stop = new AbortController()
      const abortLater = async () => {
        for (const _ of range(microtasks)) await undefined
        stop.abort()
      }
      const decode = (bytes: Uint8Array) => json.decode(bytes) === 2 && void abortLater()
      const own = new Queue<unknown>(zk.withCodec({ ...json, decode }), `/q${microtasks}`)
      await own.putAll(range(3))
      const takes = [own.take(), own.take(), own.take({ signal: stop.signal })]
      await Promise.allSettled(takes.map(async take => (await take).done()))
      expect(await zk.getChildren(`${own.path}/taken`), `after ${microtasks}`).to.deep.equal([])
    }
  })

  it('keep the delay of each put', async () => {
    await Promise.all([60_000, 0, 100, 100].map((delay, n) => queue.put(n, { delay })))
    const seen: unknown[] = []
    await drain(1, ({ value }) => seen.push(value))
    expect([sizes.put, seen]).to.deep.equal([[4], [1, 2, 3]])
  })

  it('give each refused put its own error', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 3 })
    expect(await Promise.all([0, 1n].map(n => errorOf(small.put(n))))).to.deep.equal(['', 'CODEC_ERROR not-applied'])
    const ends = await Promise.all([1, 2, 3].map(n => errorOf(small.put(n))))
    expect(ends).to.deep.equal(['', '', 'QUEUE_FULL not-applied'])
    expect(await values()).to.deep.equal([0, 1, 2])
  })

  it('K5: end a put with a timeout of 0 behind others that wait for room', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 3 })
    await small.put(0)
    await zk.create('/q/puts/stalled-2-items-', undefined, { sequential: true })
    for (const _ of range(2)) {
      const ends = Promise.race([errorOf(small.put(1)), small.put(2, { timeout: 0 }).catch(String)])
      expect(await ends).to.match(/after 0 ms/)
    }
  })

  it('keep the order of puts that wait for room', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 3 })
    await small.put(0)
    const stalled = await zk.create('/q/puts/stalled-2-items-', undefined, { sequential: true })
    const first = small.put(1)
    await ensemble.advance(2000)
    const began = ensemble.clock.now()
    expect([await resultOf(small.put(3, { timeout: 0 })), ensemble.clock.now()]).to.eql(['OPERATION_TIMEOUT', began])
    await zk.delete(stalled)
    await Promise.all([first, small.put(2)])
    expect(await values()).to.deep.equal([0, 1, 2])
  })

  it('R2: refuse the puts for a full queue after one attempt', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 1 })
    await small.put(0)
    const errors = await Promise.all(range(100).map(n => small.put(n).catch(error => error)))
    expect([errors[0].code, new Set(errors).size]).to.deep.equal(['QUEUE_FULL', 1])
  })

  it('accept a smaller put behind a refused one', async () => {
    const small = new Queue(zk, '/q', { sizeMax: 1 })
    const ends = await Promise.all([small.putAll([0, 1]), small.put(2)].map(errorOf))
    expect(ends).to.deep.equal(['QUEUE_FULL not-applied', ''])
  })

  for (const hasQuota of [true, false])
    it(`have ${hasQuota ? 'at most 32 items under' : 'more than 32 items without'} a quota`, async () => {
      await using limited = await openEnsemble(1, { seed: 1, peer: { enforceQuota: true } })
      const own = new Queue(await limited.client(1, { codec: json }), '/q')
      await own.put(0)
      const admin = await limited.client(1, { codec: text })
      const quota = '/zookeeper/quota/q/entries'
      if (hasQuota) {
        await admin.create(`${quota}/zookeeper_limits`, 'count=-1,bytes=-1=;countHardLimit=20', { parents: true })
        await admin.create(`${quota}/zookeeper_stats`, 'count=0,bytes=0')
      }
      const ends = await Promise.all(range(100).map(n => errorOf(own.put(n))))
      const accepted = hasQuota ? 32 : 100
      expect(ends).to.deep.equal(range(100).map(n => (n < accepted ? '' : 'QUOTA_EXCEEDED not-applied')))
      expect(sizes.put[1]).to.equal(accepted)
      expect(sizes.put.length, 'writes').to.be.below(12)
    })

  it('send the finishes that wait when the client closes', async () => {
    await queue.putAll(range(3))
    const client = await ensemble.client(1, { codec: json })
    const items: QueueItem<unknown>[] = []
    const stop = new AbortController()
    const hold = (item: QueueItem<unknown>) => items.push(item) && new Promise(() => undefined)
    void resultOf(new Queue(client, '/q').work(hold, { concurrency: 3, signal: stop.signal }))
    await ensemble.advance(100)
    // The records of the stop are in flight too.
    stop.abort()
    await Promise.all([...items.map(item => item.done()), client.close()])
    expect([await queue.size(), await zk.getChildren('/q/returned')]).to.deep.equal([0, []])
  })

  it('count no delivery for a claim that is in flight when the client closes', async () => {
    await queue.put(0)
    const client = await ensemble.client(1, { codec: json })
    next.claim = send => {
      queueMicrotask(() => void client.close())
      return send()
    }
    expect(await resultOf(new Queue(client, '/q').take())).to.equal('CLOSED')
    expect(await queue.take()).to.include({ deliveries: 1 })
  })

  it('K7: leave out a put that gives up before the write, and report one that gives up after it', async () => {
    const stops = range(3).map(() => new AbortController())
    ensemble.clock.schedule(0, () => stops[0]!.abort())
    next.put = send => send().finally(() => stops[1]!.abort())
    const ends = await Promise.all(stops.map(({ signal }, n) => errorOf(queue.put(n, { signal }))))
    expect(ends).to.deep.equal(['ABORTED not-applied', 'ABORTED unknown', ''])
    expect(await values()).to.deep.equal([1, 2])
  })

  it('K7: take effect once if their answers are lost', async () => {
    next = { put: loseAnswer(), claim: loseAnswer(), finish: loseAnswer() }
    await Promise.all(range(3).map(n => queue.put(n)))
    const ends: unknown[] = []
    await drain(3, async item => ends.push([item.value, item.deliveries, await errorOf(item.done())]))
    expect(ends).to.have.deep.members(range(3).map(n => [n, 1, '']))
    expect(sizes.finish[0]).to.be.above(1)
    expect([sizes.claim.length, await queue.size()]).to.deep.equal([3, 0])
  })

  it('K7: are not put again if their outcome stays unknown', async () => {
    await queue.put(0)
    await zk.create('/q/puts/other-1-items-', undefined, { sequential: true })
    next.put = loseAnswer('SESSION_EXPIRED')
    const ends = await Promise.all([1, 2].map(n => errorOf(queue.put(n))))
    expect(ends).to.deep.equal(['SESSION_EXPIRED unknown', 'SESSION_EXPIRED unknown'])
    expect(await values()).to.deep.equal([0, 1, 2])
  })

  for (const quitter of [0, 1])
    it(`serve the other takers if taker ${quitter} gives up during the claim`, async () => {
      await queue.putAll(range(3))
      const stops = range(3).map(() => new AbortController())
      next.claim = send => {
        ensemble.clock.schedule(0, () => stops[quitter]!.abort())
        return send()
      }
      const items = await Promise.all(
        stops.map(({ signal }) => queue.take({ signal }).catch(() => queue.take({ timeout: 1000 }))),
      )
      expect(items.map(({ value, deliveries }) => [value, deliveries])).to.deep.equal(range(3).map(n => [n, 1]))
      expect(sizes.claim).to.have.length(4)
    })

  it('K6: leave no claim of a taker that has left, if the claims are sent in the next session', async () => {
    await using fleet = await openEnsemble(1, { seed: 1, observers: 1, peer: { tickMs: 200 } })
    const renewing = await fleet.client(2, { codec: json, onExpiry: 'renew', sessionTimeoutMs: 1000 })
    const { id } = renewing.session
    const own = new Queue(renewing, '/q')
    await own.putAll(range(2))
    const stop = new AbortController()
    const late: Hook = send => {
      if (sizes.claim.length === 1) next.claim = late
      return new Promise<void>(resolve => fleet.clock.schedule(10_000, resolve)).then(send)
    }
    next.claim = late
    const takes = Promise.all([own.take(), errorOf(own.take({ signal: stop.signal }))])
    await fleet.advance(100)
    stop.abort()
    fleet.partition([[1], [2]])
    await fleet.advance(4000)
    fleet.heal()
    await fleet.run(takes)
    expect([renewing.session.id === id, sizes.claim]).to.deep.equal([false, [1, 1]])
    expect(await own.take({ timeout: 1000 })).to.include({ value: 1, deliveries: 1 })
  })

  it('are read singly if their values do not fit into one answer', async () => {
    await using small = await openEnsemble(1, { seed: 1, peer: { answerBytesMax: 4 * 2 ** 20 } })
    const own = new Queue(await small.client(1), '/q')
    await Promise.all(range(7).map(n => own.put(new Uint8Array(n === 0 ? 1 : 900_000))))
    const items = await Promise.all(range(7).map(() => own.take()))
    expect(items.map(({ value }) => value!.length)).to.deep.equal([1, ...Array(6).fill(900_000)])
  })

  it('give each refused claim its own error', async () => {
    await queue.putAll(range(3))
    await zk.setAcl('/q/entries/entry-100-0000000002', READ_ACL_UNSAFE)
    expect(await Promise.all(range(3).map(() => errorOf(queue.take())))).to.deep.equal(['', '', 'NO_AUTH not-applied'])
  })

  it('are finished singly if one lease is gone', async () => {
    await queue.putAll(range(3))
    const leases: string[] = []
    const ends: string[] = []
    next.finish = send => zk.delete(leases[0]!).then(send)
    await drain(3, async item => {
      leases.push(item.lease.path)
      ends.push(`${item.value} ${await errorOf(item.done())}`.trim())
    })
    expect(ends).to.have.members(['0 LEASE_LOST not-applied', '1', '2', '0'])
  })

  it('K18: give up an item that has become a suspect between its read and its claim', async () => {
    await queue.putAll(range(2))
    const lease = '/q/entries/entry-100-0000000000/lost'
    next.claim = send => {
      void multi.call(
        zk,
        range(8).flatMap(() => [op.create(lease), op.delete(lease)]),
      )
      return send()
    }
    const seen: unknown[] = []
    await drain(2, ({ value, deliveries }) => seen.push(`${value} ${deliveries}`))
    expect(seen).to.deep.equal(['1 1', '0 9'])
  })

  it('K6: leave no timer when the client closes under idle takers', async () => {
    const { clock } = internalsOf(zk)
    const { schedule } = clock
    let fired = 0
    const ends = Promise.all(range(3).map(() => resultOf(queue.take())))
    await ensemble.advance(100)
    clock.schedule = (ms, callback) => schedule.call(clock, ms, ms === 10_000 ? () => fired++ : callback)
    await zk.close()
    await ensemble.advance(11_000)
    expect([await ends, fired]).to.deep.equal([['CLOSED', 'CLOSED', 'CLOSED'], 0])
  })

  it('end a take with a timeout of 0 behind one that waits', async () => {
    void resultOf(queue.take())
    for (const _ of range(2)) expect(await queue.take({ timeout: 0 }).catch(String)).to.match(/after 0 ms/)
  })
})
