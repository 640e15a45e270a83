/** What counts as a delivery, what a failure leads to, and the limits of a queue. */
import { expect } from 'chai'
import { type Client, json, op, text } from '../../../lib/index.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'
import { renumberSequences } from '../../support/sequence-numbers.ts'

describe('a queue', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let stop: AbortController
  const clientOf = (id: number) => ensemble.client<unknown>(id, { codec: json, sessionTimeoutMs: 30_000 })

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await clientOf(ensemble.leader()!)
    stop = new AbortController()
  })
  afterEach(() => {
    stop.abort()
    return ensemble.close()
  })

  async function drain(queue: Queue<unknown>, count: number): Promise<unknown[]> {
    const values = []
    for (const _ of upTo(count)) {
      const item = await queue.take()
      values.push(item.value)
      await item.done()
    }
    return values
  }

  it('counts no delivery for a take that is given up, also if its client closes at once', async () => {
    const queue = new Queue(zk, '/q', { deliveriesMax: 1 })
    await queue.put('a')
    for (let timeout = 0.25; ; timeout += 0.25) {
      const other = await clientOf(1)
      const item = await new Queue(other, '/q', { deliveriesMax: 1 }).take({ timeout }).catch(() => undefined)
      if (item !== undefined) {
        expect(item).to.include({ value: 'a', deliveries: 1 })
        break
      }
      await other.close()
      expect(await queue.dead()).to.deep.equal([])
    }
    expect((await zk.exists('/q/entries/entry-100-0000000000'))!.version, 'claims that were given up').to.be.above(1)
  })

  for (const [what, step, reason] of [
    ['fails', op.set('/missing', 1), /^NO_NODE: done: step 0 \(set \/missing\) failed, so the item is a dead letter/],
    ['cannot be encoded', op.set('/', 1n), /^CODEC_ERROR/],
  ] as const)
    it(`backs off when a step of done() ${what}, and keeps the error`, async () => {
      const queue = new Queue(zk, '/q', { deliveriesMax: 3 })
      await queue.put('a')
      const start = ensemble.clock.now()
      const seconds: number[] = []
      void queue.work(
        item => {
          seconds.push(Math.floor((ensemble.clock.now() - start) / 1000))
          return item.done([step])
        },
        { signal: stop.signal },
      )
      await ensemble.advance(5000)
      expect(seconds).to.deep.equal([0, 1, 3])
      expect((await queue.dead())[0]!.reason).to.match(reason)
    })

  it('keeps a thrown object as the reason of a dead letter', async () => {
    const queue = new Queue(zk, '/q')
    await queue.put('a')
    await (await queue.take()).fail({ status: 503 })
    expect((await queue.dead())[0]!.reason).to.equal('{"status":503}')
  })

  it('keeps its order after items that its codec cannot read', async () => {
    await new Queue(zk.withCodec(text), '/q').putAll(['{', '{', '{'])
    const queue = new Queue(zk, '/q')
    await queue.putAll(upTo(5))
    expect(await drain(queue, 5)).to.deep.equal(upTo(5))
  })

  it('creates its folders again while it is in use', async () => {
    const queue = new Queue(zk, '/q')
    await queue.put('a')
    await drain(queue, 1)
    for (const path of ['/q/taken', '/q/entries', '/q']) {
      await zk.delete(path, { recursive: true })
      await queue.put(path)
      expect(await drain(queue, 1)).to.deep.equal([path])
    }
  })

  describe('whose idle takers have died', () => {
    let queue: Queue<unknown>
    beforeEach(async () => {
      const victim = (ensemble.leader()! % 3) + 1
      for (const _ of upTo(3)) {
        new Queue(await clientOf(victim), '/q').work(() => undefined, { concurrency: 2 }).catch(() => undefined)
        await ensemble.advance(100)
      }
      ensemble.kill(victim)
      queue = new Queue(zk, '/q')
    })

    it('K5: delivers the first item after a second, and later ones at once', async () => {
      const seen: unknown[] = []
      void queue.work(({ value }) => seen.push(value), { signal: stop.signal, concurrency: 8 })
      for (const [value, ms] of [1100, 100, 100].entries()) {
        await queue.put(value)
        await ensemble.advance(ms)
        expect(seen.at(-1)).to.equal(value)
      }
    })

    it('K5: ends delays', async () => {
      const taking = queue.take({ timeout: 7500 })
      await queue.put('a', { delay: 5000 })
      expect((await taking).value).to.equal('a')
    })

    for (const timeout of [0, 300])
      it(`K5: serves a taker that polls with a timeout of ${timeout} ms`, async () => {
        await queue.put('a')
        expect(await resultOf(queue.take({ timeout }))).to.equal('OPERATION_TIMEOUT')
        await ensemble.advance(1000)
        expect((await queue.take({ timeout })).value).to.equal('a')
      })
  })

  it('has one znode for all idle takers of a process, which serves them in order', async () => {
    const queue = new Queue(zk, '/q')
    const takers = upTo(12).map(() => queue.take())
    await ensemble.advance(100)
    expect(await zk.getChildren('/q/takers')).to.have.length(1)
    await queue.putAll(upTo(12))
    expect((await Promise.all(takers)).map(({ value }) => value)).to.deep.equal(upTo(12))
  })

  for (const sizeMax of [1, 40])
    it(`R2: holds exactly ${sizeMax} items when three processes put at once`, async () => {
      const queues = await Promise.all([1, 2, 3].map(async id => new Queue(await clientOf(id), '/q', { sizeMax })))
      const sizes = upTo(60).map(n => (n % 10 === 0 ? 25 : 1))
      const codes = await Promise.all(sizes.map((size, n) => resultOf(queues[n % 3]!.putAll(upTo(size)))))
      const accepted = sizes.filter((_, n) => codes[n] !== 'QUEUE_FULL').reduce((sum, size) => sum + size, 0)
      expect([accepted, await new Queue(zk, '/q').size()]).to.deep.equal([sizeMax, sizeMax])
      expect(await zk.getChildren('/q/puts', { fresh: true })).to.deep.equal([])
    })

  it('keeps the order of puts that are not awaited', async () => {
    const queue = new Queue(await clientOf(1), '/q')
    await Promise.all(upTo(120).map(n => queue.put(n)))
    const names = await zk.getChildren('/q/entries', { fresh: true })
    const items = await Promise.all(names.map(name => zk.get(`/q/entries/${name}`)))
    expect(items.map(({ value }) => value)).to.deep.equal(upTo(120))
  })

  it('puts and takes with a timeout of 0', async () => {
    const queue = new Queue(zk, '/q')
    expect(await resultOf(queue.take({ timeout: 0 }))).to.equal('OPERATION_TIMEOUT')
    await queue.put('a', { timeout: 0 })
    await (await queue.take({ timeout: 0 })).done([], { timeout: 0 })
    expect(await queue.size({ timeout: 0 })).to.equal(0)
  })

  for (const first of [2 ** 31 - 3, -1_000_000_002, -3])
    it(`keeps its order while the sequence passes from ${first} upwards`, async () => {
      const undo = renumberSequences(created => first + created)
      try {
        const [following, listing] = [new Queue(zk, '/q'), new Queue(zk, '/q')]
        await resultOf(following.take({ timeout: 0 }))
        await following.putAll(upTo(6))
        await following.put('urgent', { priority: 1 })
        await following.put('delayed', { delay: 1 })
        await ensemble.advance(100)
        const items = []
        for (const n of upTo(8)) items.push(await (n % 2 ? following : listing).take())
        expect(items.map(({ value }) => value)).to.deep.equal(['urgent', 'delayed', ...upTo(6)])
        for (const item of items) await item.fail('no use')
        expect((await listing.dead()).map(({ id }) => id)).to.deep.equal(items.map(({ id }) => id))
      } finally {
        undo()
      }
    })
})
