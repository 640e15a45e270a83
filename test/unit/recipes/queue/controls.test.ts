/** K22 and K23: the calls of an operator, and a concurrency that changes. */
import { expect } from 'chai'
import { BehaviorSubject, EMPTY, of, Subject, throwError } from 'rxjs'
import { type Client, json, text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'
import { Heard, refused } from '../../../support/refusal.ts'

describe('the controls of a queue', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>
  let heard: Heard

  beforeEach(async () => {
    heard = new Heard()
    ensemble = await openEnsemble(1, { seed: 1, logger: () => heard })
    zk = await open()
    queue = new Queue(zk, '/q', { sizeMax: 40_000, deliveriesMax: 1 })
  })
  afterEach(() => ensemble.close())

  const open = () => ensemble.client<unknown>(1, { codec: json })
  const pause = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const zxidOf = async (folder: string) => (await zk.exists(`/q/${folder}`))!.pzxid
  const failAll = () => ensemble.run(resultOf(queue.work(item => item.fail('no'), { concurrency: 200, timeout: 100 })))

  it('K22: purges no more than was confirmed', async () => {
    await queue.putAll(upTo(5))
    await queue.put('old', { key: 'a' })
    const upToNow = await zxidOf('entries')
    await queue.put('new', { key: 'a' })
    await queue.put('later')
    expect([await queue.purge({ limit: 0 }), await queue.purge({ limit: 2, upTo: upToNow })]).to.deep.equal([0, 2])
    expect(await queue.purge({ limit: 9, upTo: upToNow })).to.equal(3)
    expect([(await queue.take()).value, (await queue.take()).value]).to.deep.equal(['new', 'later'])
    for (const wrong of [{ limit: -1 }, { limit: 0.5 }, { upTo: 5 }, { all: true }] as never[]) {
      await refused(queue.purge(wrong), 'BAD_ARGUMENTS')
      await refused(queue.putBackAll(wrong), 'BAD_ARGUMENTS')
      await refused(queue.discardAll(wrong), 'BAD_ARGUMENTS')
    }
  })

  it('K22: purges no item that was running at the confirmation, and each that was waiting then', async () => {
    const patient = new Queue(zk, '/q')
    const worker = await open()
    await patient.put('put again', { key: 'a' })
    await new Queue(worker, '/q').take()
    await patient.put('its next run', { key: 'a' })
    await patient.putAll(['fails', 'is delayed', 'has failed before'])
    const [fails, isDelayed] = [await patient.take(), await patient.take()]
    await (await patient.take()).retry()
    await patient.put('fails later')
    const confirmed = { limit: 2, upTo: await zxidOf('entries') }
    await Promise.all([worker.close(), fails.retry(), isDelayed.retry({ delay: 60_000 })])
    const failing = new Queue(await open(), '/q')
    for (const _ of upTo(12)) await (await failing.take()).retry()
    expect(await queue.purge(confirmed)).to.equal(2)
    const left = (await zk.getChildren('/q/entries')).map(async id => (await zk.get(`/q/entries/${id}`)).value)
    expect(await Promise.all(left)).to.have.members(['its next run', 'fails', 'is delayed'])
  })

  it('K22: purges no item that was running at the confirmation, and has failed twice since', async () => {
    const patient = new Queue(zk, '/q')
    await patient.put('running')
    const running = await patient.take()
    await patient.put('waiting', { priority: 101 })
    const upToNow = await zxidOf('entries')
    await running.retry()
    await (await patient.take()).retry()
    expect(await queue.purge({ upTo: upToNow })).to.equal(1)
    expect((await patient.take()).value).to.equal('running')
  })

  it('K22: discards the confirmed dead letters with their keys, and no other item', async () => {
    await Promise.all([queue.put(1), queue.put(2, { key: 'a' }), queue.put(3), queue.put(4), queue.put(5)])
    for (const _ of upTo(2)) await (await queue.take()).fail('no')
    const upToNow = await zxidOf('dead')
    await (await queue.take()).fail('no')
    await queue.take()
    expect([await queue.discardAll({ limit: 1 }), await queue.discardAll({ upTo: upToNow })]).to.deep.equal([1, 1])
    expect((await queue.dead()).map(({ value }) => value)).to.deep.equal([3])
    expect([await queue.discardAll(), await queue.discardAll(), await zk.getChildren('/q/keys')]).to.deep.equal([
      1,
      0,
      [],
    ])
    expect(await queue.counts()).to.deep.equal({ waiting: 1, delayed: 0, running: 1, dead: 0 })
  })

  it('K22: purges an item that got a value while it ran, once its worker has ended', async () => {
    const worker = await open()
    await queue.put('old', { key: 'a' })
    await new Queue(worker, '/q').take()
    await queue.put('new', { key: 'a' })
    await worker.close()
    expect([await queue.status('a'), await queue.purge(), await queue.size()]).to.deep.equal(['waiting', 1, 0])
  })

  it('K22: cancels and purges where no znode can be created', async () => {
    await using limited = await openEnsemble(1, { seed: 1, peer: { enforceQuota: true } })
    const client = await limited.client(1, { codec: text })
    const full = new Queue(client, '/q')
    await full.put('running')
    await full.take()
    await Promise.all([
      full.put('a', { key: 'a' }),
      full.put('b', { key: 'b' }),
      full.put('c'),
      full.put('d', { delay: 9000 }),
    ])
    await client.create('/zookeeper/quota/q/zookeeper_limits', 'count=-1,bytes=-1=;countHardLimit=1', { parents: true })
    await client.create('/zookeeper/quota/q/zookeeper_stats', 'count=0,bytes=0')
    await refused(full.put('refused'), 'QUOTA_EXCEEDED')
    expect([await full.cancel('a'), await full.purge()]).to.deep.equal([true, 3])
    expect(await full.counts()).to.deep.equal({ waiting: 0, delayed: 0, running: 1, dead: 0 })
    expect(await client.getChildren('/q/keys')).to.deep.equal([])
  })

  it('purge a long queue from its end, in the order of delivery', async () => {
    for (const priority of [9, 1, 5]) await queue.putAll(upTo(900), { priority })
    expect(await queue.purge({ limit: 3 })).to.equal(3)
    const left = await zk.getChildren('/q/entries')
    expect([left.length, left.at(-1)]).to.deep.equal([2697, 'entry-009-0000000896'])
  })

  it('R2: refuse puts beyond pendingCallsMax of their client, in all its queues', async () => {
    const client = await ensemble.client<unknown>(1, { codec: json, pendingCallsMax: 20 })
    const put = (n: number) => new Queue(client, n % 2 === 0 ? '/q' : '/r').put(n)
    const puts = upTo(20).map(put)
    await refused(put(21), 'OVERLOADED', 'not-applied')
    await Promise.all(puts)
    await put(22)
    expect(await queue.size()).to.equal(11)
  })

  it('follow the order of their calls, also if those are not awaited', async () => {
    const other = new Queue(zk.chroot('/q'), '/', { sizeMax: 40_000 })
    await Promise.all([queue.pause(), other.resume()])
    expect(await queue.isPaused()).to.equal(false)
    const [a, b] = [{ key: 'a' }, { key: 'b' }]
    const cancels = [
      queue.put(1, a),
      other.cancel('a'),
      queue.put(2, b),
      queue.cancel('b'),
      queue.put(3, b),
      queue.put(4),
    ]
    expect((await Promise.all(cancels)).filter(Boolean)).to.deep.equal([true, true])
    expect([(await queue.take()).value, (await queue.take()).value, await queue.size()]).to.deep.equal([3, 4, 2])
    await Promise.all([queue.put(5), queue.put(6, a), other.purge(), queue.put(7, a), queue.put(8)])
    expect([(await queue.take()).value, (await queue.take()).value, await queue.size()]).to.deep.equal([7, 8, 4])
  })

  it('keep their order and their limits while they wait for each other', async () => {
    const stop = new AbortController()
    const value = ['at the call']
    const calls = Promise.all([
      queue.put(1, { key: 'a' }),
      refused(queue.purge({ signal: stop.signal }), 'ABORTED', 'not-applied'),
      queue.cancel('a'),
      refused(queue.put(2, { key: 'a', signal: stop.signal }), 'ABORTED', 'not-applied'),
      queue.put(value),
    ])
    value.pop()
    stop.abort()
    await calls
    expect([(await queue.take()).value, await queue.size()]).to.deep.equal([['at the call'], 1])
  })

  it('K22: puts back no letter that has died after the confirmation', async () => {
    await queue.putAll(upTo(3))
    for (const _ of upTo(2)) await (await queue.take()).fail('no')
    const upToNow = await zxidOf('dead')
    await failAll()
    expect(await queue.putBackAll({ upTo: upToNow })).to.equal(2)
    expect((await queue.dead()).map(({ value }) => value)).to.deep.equal([3])
  })

  it('K22: puts back letters of any size, and clears one whose entry was deleted by hand', async () => {
    for (const n of upTo(24)) await queue.put(n % 4 === 0 ? n : 'x'.repeat(900_000))
    await failAll()
    const [first, second] = await zk.getChildren('/q/dead')
    for (const id of [first, second]) await zk.delete(`/q/entries/${id}`)
    await queue.discard({ id: first! })
    await queue.putBackAll()
    expect(await queue.counts()).to.deep.equal({ waiting: 22, delayed: 0, running: 0, dead: 0 })
  })

  it('K22: counts an item whose delay is over as waiting, also without a taker', async () => {
    await queue.put(1, { key: 'a', delay: 1000 })
    await ensemble.advance(1500)
    expect([await queue.status('a'), (await queue.counts()).waiting]).to.deep.equal(['waiting', 1])
  })

  for (const [size, tag] of [
    [1000, ''],
    [40_000, ' @long'],
  ] as const)
    it(`K22: purges and puts back ${size} items beside running workers${tag}`, async function () {
      this.timeout(280_000)
      const stop = new AbortController()
      const runs: unknown[] = []
      const work = async () =>
        new Queue(await open(), '/q').work(
          async item => {
            await pause(1)
            return Number(item.value) % 2 === 0 ? item.fail('no') : runs.push(item.value)
          },
          { concurrency: 8, signal: stop.signal },
        )
      for (let at = 0; at < size; at += 500)
        await (at % 2000 === 0
          ? Promise.all(upTo(500).map(n => queue.put(at + n, { key: `${at + n}` })))
          : queue.putAll(upTo(500).map(n => at + n)))
      await ensemble.run(resultOf(queue.work(item => item.fail('no'), { concurrency: 500, timeout: 100 })), 600_000)
      const workers = [work(), work()]
      expect(await queue.putBackAll()).to.equal(size)
      await ensemble.advance(20)
      const purged = await queue.purge()
      await ensemble.advance(100)
      const { dead, ...others } = await queue.counts()
      expect(others).to.deep.equal({ waiting: 0, delayed: 0, running: 0 })
      expect([new Set(runs).size, purged + dead + runs.length]).to.deep.equal([runs.length, size])
      expect(Math.min(purged, dead, runs.length)).to.be.above(0)
      stop.abort()
      await ensemble.run(Promise.all(workers))
    })

  it('K23: takes no item before the first valid concurrency, and keeps the last valid one', async () => {
    await queue.putAll(upTo(10))
    const concurrency = new Subject<number>()
    const signals: AbortSignal[] = []
    void resultOf(queue.work(({ lease }) => new Promise(() => signals.push(lease.signal)), { concurrency }))
    const runningAfter = async (value: unknown) => {
      concurrency.next(value as number)
      await ensemble.advance(100)
      return signals.length
    }
    const counts = []
    for (const value of [undefined, 2, '5', 1001, -1, 2.5, 0, 3]) counts.push(await runningAfter(value))
    expect(counts).to.deep.equal([0, 2, 2, 2, 2, 2, 2, 3])
    expect(signals.some(({ aborted }) => aborted)).to.equal(false)
    expect(heard.has('the concurrency of a worker')).to.equal(true)
  })

  it('K23: ends the waits of a worker whose concurrency falls', async () => {
    const concurrency = new BehaviorSubject(5)
    let running = 0
    void resultOf(queue.work(() => new Promise(() => running++), { concurrency }))
    await ensemble.advance(100)
    for (const value of [0, 4, 2]) concurrency.next(value)
    await queue.putAll(upTo(10))
    await ensemble.advance(3000)
    expect([running, (await queue.counts()).running]).to.deep.equal([2, 2])
  })

  it('K23: ends at concurrency 0 by its signal and with its client, and unsubscribes', async () => {
    const concurrency = new BehaviorSubject(0)
    const stop = new AbortController()
    const ends = [stop.signal, undefined].map(signal => resultOf(queue.work(() => undefined, { concurrency, signal })))
    await ensemble.advance(100)
    stop.abort()
    await ensemble.run(ends[0]!)
    await zk.close()
    expect([await ensemble.run(ends[1]!), concurrency.observed]).to.deep.equal(['undefined', false])
  })

  it('K23: rejects if the observable ends without a valid value', async () => {
    for (const concurrency of [EMPTY, of(-1), 0])
      await refused(
        queue.work(() => undefined, { concurrency }),
        'BAD_ARGUMENTS',
      )
    const error = new Error('no setting')
    expect(await queue.work(() => undefined, { concurrency: throwError(() => error) }).catch(each => each)).to.equal(
      error,
    )
  })
})
