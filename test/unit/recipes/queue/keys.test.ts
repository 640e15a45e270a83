/** K21: keys beside kazoo, after crashes, and when a call loses a race or its answer. */
import { expect } from 'chai'
import { Client, json, type MultiOp, op, type ReadOp, ZooKeeperError } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { crashOf } from '../../../support/peers/client-crash.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

type Hook = (send: () => Promise<unknown>) => Promise<unknown>

const key = { key: 'a' }

describe('K21: the keys of a queue', () => {
  const { multi, multiRead } = Client.prototype
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>
  let hook: { readonly step: RegExp; readonly run: Hook } | undefined
  let writes: number

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await open()
    queue = new Queue(zk, '/q')
    hook = undefined
    writes = 0
    Client.prototype.multi = function (this: Client, steps: MultiOp<never>[], options: never) {
      const send = () => multi.call(this, steps, options)
      const { step, run } = hook ?? {}
      writes++
      if (!steps.some(({ kind, path }) => step?.test(`${kind} ${path}`))) return send()
      hook = undefined
      return run!(send)
    } as unknown as typeof multi
  })
  afterEach(() => {
    Object.assign(Client.prototype, { multi, multiRead })
    return ensemble.close()
  })

  const open = () => ensemble.client<unknown>(1, { codec: json })
  const names = (folder: string) => zk.getChildren(`/q/${folder}`)
  const nothingIsFree = () => refused(queue.take({ timeout: 500 }), 'OPERATION_TIMEOUT')
  /** Runs `work` just before the next transaction with such a step. */
  const beforeWrite = (step: RegExp, work: () => Promise<unknown>) => {
    hook = { step, run: send => work().then(send) }
  }
  /** Runs `work` between a taker's read of an item and its claim. */
  const beforeClaim = (work: () => Promise<unknown>) => {
    Client.prototype.multiRead = async function (this: Client, steps: ReadOp[], options: never) {
      const results = await multiRead.call(this, steps, options)
      if (!steps.some(({ path }) => path.startsWith('/q/entries/'))) return results
      Client.prototype.multiRead = multiRead
      await work()
      return results
    } as unknown as typeof multiRead
  }
  /** Loses the answer to that transaction. `work` runs before its retry. */
  const loseAnswer = (step: RegExp, isApplied: boolean, work: () => Promise<unknown>) => {
    const lost = () => Promise.reject(new ZooKeeperError('CONNECTION_LOSS', 'lost', { outcome: 'unknown' }))
    hook = { step, run: send => (isApplied ? send() : Promise.resolve()).then(work).then(lost) }
  }

  /** The requests of kazoo's `LockingQueue`. */
  async function kazooGet() {
    const taken = await names('taken')
    const id = (await names('entries')).sort().find(name => !taken.includes(name))!
    const [entry, lock] = [`/q/entries/${id}`, `/q/taken/${id}`]
    await zk.create(lock, 'kazoo', { ephemeral: true })
    const { value } = await zk.get(entry)
    return { value, consume: () => zk.multi([op.delete(entry), op.delete(lock)]), release: () => zk.delete(lock) }
  }

  it('takes any text as a key, and refuses anything else', async () => {
    const keys = ['', ' ', '.', '/', 'a/b', 'A', 'a', '\0', '\ud800', '\udc00', 'é', 'e\u0301', 'x'.repeat(2_000_000)]
    await Promise.all(keys.map(each => queue.put(1, { key: each })))
    expect(await queue.size()).to.equal(keys.length)
    for (const wrong of [1, null, {}] as never[]) {
      await refused(queue.put(1, { key: wrong }), 'BAD_ARGUMENTS')
      await refused(queue.cancel(wrong), 'BAD_ARGUMENTS')
      await refused(queue.status(wrong), 'BAD_ARGUMENTS')
    }
    await refused(queue.putAll([1], key as never), 'BAD_ARGUMENTS')
    await refused(queue.put(1n, key), 'CODEC_ERROR')
  })

  it('creates no znode for a question about a queue that does not exist', async () => {
    const answers = [queue.status('a'), queue.cancel('a'), queue.purge(), queue.putBackAll(), queue.isPaused()]
    expect(await Promise.all(answers)).to.deep.equal([undefined, false, 0, 0, false])
    expect(await queue.counts()).to.deep.equal({ waiting: 0, delayed: 0, running: 0, dead: 0 })
    await queue.resume()
    expect(await zk.exists('/q')).to.equal(undefined)
  })

  it('lets concurrent puts share their writes, in their order', async () => {
    await Promise.all(upTo(200).map(n => queue.put(n, n % 2 === 0 ? { key: `${n}` } : {})))
    expect(writes).to.be.below(10)
    for (const n of upTo(200)) expect((await queue.take()).value).to.equal(n)
  })

  it('lets no urgent value overtake an earlier, large one of its key', async () => {
    const large = 'x'.repeat(300_000)
    await Promise.all([
      queue.put(large),
      queue.put(large),
      queue.put(large, key),
      queue.put(2, { ...key, priority: 1 }),
    ])
    expect((await queue.take()).value).to.equal(2)
  })

  it('debounces puts with a delay', async () => {
    const taking = queue.take()
    for (const n of upTo(5)) {
      await queue.put(n, { ...key, delay: 1000 })
      await ensemble.advance(800)
    }
    expect((await ensemble.run(taking)).value).to.equal(5)
  })

  it('runs the last value after a crash, with its delay and a new count', async () => {
    const client = await open()
    const crash = crashOf(client)
    queue = new Queue(zk, '/q', { deliveriesMax: 1 })
    await queue.put(1, key)
    await new Queue(client, '/q').take()
    await queue.put(2, { ...key, delay: 5000 })
    await crash()
    expect(await queue.status('a')).to.equal('delayed')
    await nothingIsFree()
    const item = await queue.take()
    expect([item.value, item.deliveries]).to.deep.equal([2, 1])
  })

  it('finishes a delivery although a further put overtakes each attempt', async () => {
    await queue.put(1, key)
    const item = await queue.take()
    await queue.put(2, key)
    beforeWrite(/^create \/q\/keys/, () => queue.put(3, key))
    await item.done([op.create('/result', item.value)])
    expect([(await zk.get('/result')).value, (await queue.take()).value]).to.deep.equal([1, 3])
  })

  it("reports a refused step of done() by the caller's index, and runs the later value at once", async () => {
    await queue.put(1, key)
    const item = await queue.take()
    await queue.put(2, key)
    expect((await refused(item.done([op.check('/'), op.delete('/missing')]), 'NO_NODE')).index).to.equal(1)
    expect((await queue.take({ timeout: 0 })).value).to.equal(2)
  })

  it('keeps the later value, and counts no delivery, when a claim is given up', async () => {
    await queue.put(1, key)
    const stop = new AbortController()
    beforeClaim(() => queue.put(2, key))
    hook = { step: /^create \/q\/entries\/.+\//, run: send => send().finally(() => stop.abort()) }
    await refused(queue.take({ signal: stop.signal }), 'ABORTED')
    const item = await queue.take()
    expect([item.value, item.deliveries]).to.deep.equal([2, 1])
  })

  it('counts from zero if a put replaces the item between its read and its claim', async () => {
    await queue.put(1, key)
    await (await queue.take()).retry()
    const other = new Queue(await open(), '/q')
    beforeClaim(() => other.put(2, key))
    const item = await queue.take()
    expect([item.value, item.deliveries]).to.deep.equal([2, 1])
  })

  for (const isApplied of [true, false])
    it(`says whether cancel has removed the item, if its write is ${isApplied ? 'applied' : 'lost'}`, async () => {
      await queue.put(1, key)
      loseAnswer(/^delete \/q\/keys/, isApplied, async () => isApplied || (await queue.take()).done())
      expect(await queue.cancel('a')).to.equal(isApplied)
      expect(await names('puts')).to.have.length.at.most(1)
    })

  it('is free again once kazoo has consumed its item, and a taker deletes what is left', async () => {
    await queue.put(1, key)
    await (await kazooGet()).consume()
    expect([await queue.status('a'), await queue.cancel('a')]).to.deep.equal([undefined, false])
    await queue.put(2, key)
    const { value, consume } = await kazooGet()
    expect(value).to.equal(2)
    await consume()
    await nothingIsFree()
    expect(await names('keys')).to.deep.equal([])
  })

  it('keeps few keys if all takers are kazoo', async () => {
    for (const n of upTo(100)) {
      await queue.put(n, { key: `${n}` })
      await (await kazooGet()).consume()
    }
    expect(await names('keys')).to.have.length.below(25)
  })

  it('runs a value that is put while kazoo holds the item, but not beside it', async () => {
    await queue.put(1, key)
    const held = await kazooGet()
    expect([await queue.status('a'), await queue.cancel('a'), await queue.purge()]).to.deep.equal(['running', false, 0])
    await queue.put(2, key)
    await nothingIsFree()
    await held.consume()
    const item = await queue.take()
    await item.done()
    expect([item.value, await names('keys'), await names('entries')]).to.deep.equal([2, [], []])
  })

  it('does not run the older value if kazoo gives it back', async () => {
    await queue.put(1, key)
    const held = await kazooGet()
    await queue.put(2, key)
    await held.release()
    const item = await queue.take()
    expect(item.value).to.equal(2)
    await item.done()
    await nothingIsFree()
    expect(await names('entries')).to.deep.equal([])
  })

  it('deletes no item that kazoo locks just before a put, a cancel or a purge', async () => {
    for (const call of [() => queue.cancel('a'), () => queue.purge(), () => queue.put(2, key)]) {
      await queue.put(1, key)
      let held!: Awaited<ReturnType<typeof kazooGet>>
      beforeWrite(/^delete \/q\/entries/, async () => (held = await kazooGet()))
      await call()
      expect(held.value).to.equal(1)
      await held.consume()
    }
    expect((await kazooGet()).value).to.equal(2)
  })

  it('keeps the key of a put that overtakes a sweep', async () => {
    await queue.put(1, key)
    await (await kazooGet()).consume()
    beforeWrite(/^delete \/q\/keys\/[^/]+$/, () => queue.put(2, key))
    expect((await queue.take({ timeout: 5000 })).value).to.equal(2)
  })
})
