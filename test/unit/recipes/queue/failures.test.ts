/** K18: which deliveries make an item a dead letter. */
import { expect } from 'chai'
import { type Client, json, op, READ_ACL_UNSAFE } from '../../../../lib/index.ts'
import { Queue, type QueueItem, type QueueOptions, type WorkOptions } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { crashOf } from '../../../support/peers/client-crash.ts'
import { resultOf } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

type Handle = (item: QueueItem<unknown>) => unknown

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

describe('K18: the failures of a queue', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let queue: Queue<unknown>
  let lines: string[]

  beforeEach(async () => {
    lines = []
    const warn = (message: string, fields?: object) => void lines.push(`${message} ${Object(fields).reason}`)
    ensemble = await openEnsemble(1, { seed: 1, logger: () => ({ debug() {}, info() {}, warn, error: warn }) })
    zk = await open()
    queue = new Queue(zk, '/q')
  })
  afterEach(() => ensemble.close())

  const open = () => ensemble.client<unknown>(1, { codec: json, identities: [] })
  const pause = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const hang = () => new Promise(() => undefined)
  const obey: Handle = ({ lease }) => new Promise(resolve => lease.signal.addEventListener('abort', resolve))
  const dead = async (path = '/q') => (await new Queue(zk, path).dead()).map(({ value }) => value)
  const work = (handle: Handle, options: WorkOptions, on = queue) => resultOf(on.work(handle, options))

  /** Delivers an item to takers that die. */
  async function lose(number: number, times: number, root = '/q'): Promise<void> {
    await zk.create(`${root}/returned`, undefined, { ifMissing: true })
    await deliverWithoutRecord(number, times, root)
  }

  async function deliverWithoutRecord(number: number, times: number, root = '/q'): Promise<void> {
    const path = `${root}/entries/entry-100-000000000${number}/lost`
    await zk.multi(range(times).flatMap(() => [op.create(path), op.delete(path)]))
  }

  /** Restarts the workers of these queues until the item `fatal` has stopped ending their client. */
  async function crashLoop(paths: string[], options: QueueOptions, timeout = 500): Promise<number> {
    for (let crashes = 0; ; crashes++) {
      const client = await open()
      const crash = crashOf(client)
      const handle: Handle = ({ value }) =>
        value === 'fatal' ? pause(30).then(crash) : pause(value === 'long' ? 62_000 : 100)
      const ends = paths.map(path => work(handle, { concurrency: 4, timeout }, new Queue(client, path, options)))
      // A worker resolves if its client closes, and otherwise ends by its timeout.
      if (!(await ensemble.run(Promise.all(ends), 200_000)).includes('undefined')) return crashes
    }
  }

  async function rollOut(workers: number, handle: Handle, options: QueueOptions = {}): Promise<void> {
    for (const _ of range(workers)) {
      const client = await open()
      const stop = new AbortController()
      void work(handle, { signal: stop.signal }, new Queue(client, '/q', options))
      await ensemble.advance(50)
      stop.abort()
      await ensemble.advance(50)
      await client.close()
    }
  }

  /** The second in which each item of these queues begins. An item runs for its value in ms. */
  async function beginnings(paths: string[], options: QueueOptions = {}): Promise<number[][]> {
    const began = ensemble.clock.now()
    const seconds = paths.map((): number[] => [])
    for (const [index, path] of paths.entries()) {
      // A worker rounds its wait down to whole ms.
      const handle: Handle = ({ value }) =>
        seconds[index]!.push(Math.floor(Math.ceil(ensemble.clock.now() - began) / 1000)) && pause(value as number)
      void work(handle, { concurrency: 4 }, new Queue(zk, path, options))
      await ensemble.advance(50)
    }
    await ensemble.advance(110_000)
    return seconds
  }

  /** How many failures the first item takes to become a dead letter. */
  async function failuresLeft(): Promise<number> {
    let failures = 0
    for (; (await dead()).length === 0; failures++) await (await queue.take({ timeout: 5000 })).retry()
    return failures
  }

  for (const deliveriesMax of [undefined, 2, 3])
    it(`make only the item that crashes its workers a dead letter, with deliveriesMax ${deliveriesMax}`, async () => {
      await queue.putAll([0, 'fatal', ...range(6)])
      expect(await crashLoop(['/q'], { deliveriesMax })).to.equal(deliveriesMax ?? 10)
      expect([await dead(), await queue.size()]).to.deep.equal([['fatal'], 1])
    })

  it('spare the items of another queue in the same process', async () => {
    await queue.put('fatal')
    await new Queue(zk, '/r').putAll(range(3))
    await crashLoop(['/q', '/r'], {})
    expect([await dead(), await new Queue(zk, '/r').size()]).to.deep.equal([['fatal'], 0])
  })

  it('spare an item that has more losses than the one that crashes in another queue', async () => {
    await queue.put('fatal')
    await new Queue(zk, '/r').put(0)
    await lose(0, 3, '/r')
    await crashLoop(['/r', '/q'], {})
    expect([await dead(), await new Queue(zk, '/r').size()]).to.deep.equal([['fatal'], 0])
  })

  for (const deliveriesMax of [undefined, 3])
    it(`spare an item of another queue that runs for over a minute, with deliveriesMax ${deliveriesMax}`, async () => {
      await queue.put('fatal')
      await new Queue(zk, '/r').put('long')
      await crashLoop(['/r', '/q'], { deliveriesMax }, 63_000)
      expect([await dead(), await new Queue(zk, '/r').size()]).to.deep.equal([['fatal'], 0])
    })

  for (const [firstLosses, firstMs, secondLosses, second] of [
    [8, 1000, 8, 1],
    [8, 1000, 1, 1],
    [1, 1000, 8, 1],
    [8, 1000, 0, 0],
    [0, 1000, 8, 0],
    [7, 1000, 7, 0],
    [9, 100_000, 8, 60],
    [8, 100_000, 9, 60],
    [9, 100_000, 9, 100],
  ] as const)
    it(`begin an item with ${secondLosses} losses ${second} s after another queue's with ${firstLosses}`, async () => {
      await queue.put(firstMs)
      await new Queue(zk, '/r').put(0)
      if (firstLosses > 0) await lose(0, firstLosses)
      if (secondLosses > 0) await lose(0, secondLosses, '/r')
      expect(await beginnings(['/q', '/r'])).to.deep.equal([[0], [second]])
    })

  it('K5: keep an item behind many suspects of another queue for a minute at most', async () => {
    await queue.putAll([25_000, 25_000, 25_000, 25_000])
    for (const number of range(4)) await lose(number, 8)
    await new Queue(zk, '/r').put(0)
    await lose(0, 1, '/r')
    expect((await beginnings(['/q', '/r']))[1]![0]).to.be.at.most(60)
  })

  it('run an item alone after two crashes if deliveriesMax is given', async () => {
    await queue.putAll([1000, 1000, 1000])
    for (const number of range(3)) await lose(number, number)
    expect(await beginnings(['/q'], { deliveriesMax: 10 })).to.deep.equal([[0, 0, 1]])
  })

  it('run a suspect alone, but no item that has thrown or has three deliveries left, and time no slot out for it', async () => {
    await queue.put(0)
    for (const _ of range(3)) await (await queue.take()).retry()
    await queue.putAll([1, 2, 3, 4])
    await lose(1, 7)
    await lose(2, 8)
    const began = ensemble.clock.now()
    const seconds: number[] = []
    const handle = () => seconds.push(Math.floor((ensemble.clock.now() - began) / 1000)) && pause(1000)
    await ensemble.run(work(handle, { concurrency: 4, timeout: 300 }))
    expect(seconds).to.deep.equal([0, 0, 1, 2, 2])
    expect(await zk.getChildren('/q/returned')).to.deep.equal([])
  })

  it('K5: let a handler that hangs hold the other slots back for a minute', async () => {
    await queue.putAll(range(4))
    await lose(1, 8)
    await lose(2, 8)
    const seen: unknown[] = []
    void work(({ value }) => seen.push(value) && hang(), { concurrency: 4 })
    await ensemble.advance(61_000)
    expect(seen).to.deep.equal([0, 1])
    await ensemble.advance(60_000)
    expect(seen).to.deep.equal([0, 1, 2])
  })

  it('do not include the crashes that an item has outlived, even at its last delivery', async () => {
    await queue.put(0)
    await lose(0, 8)
    for (const _ of range(9)) await (await queue.take()).retry()
    await lose(0, 2)
    expect(await failuresLeft()).to.equal(1)
  })

  for (const [what, handle] of [
    ['obeys its signal', obey],
    ['outlasts its client', hang],
  ] as const)
    it(`do not include the graceful stops of a handler that ${what}`, async () => {
      await queue.put(0)
      const deliveries: number[] = []
      await rollOut(12, item => deliveries.push(item.deliveries) && handle(item))
      expect(deliveries).to.deep.equal(range(12).map(n => n + 1))
      expect(await failuresLeft()).to.equal(10)
    })

  it('do not include a retry() because of a stop, even at the last delivery', async () => {
    await queue.put(0)
    for (const _ of range(9)) await (await queue.take()).retry()
    await rollOut(1, item => Promise.resolve(obey(item)).then(() => item.retry()))
    expect(await failuresLeft()).to.equal(1)
  })

  it('do not include a close() of the client, which is no crash either', async () => {
    await queue.putAll([1000, 1000])
    for (const _ of range(12)) {
      const client = await open()
      void work(hang, { concurrency: 2 }, new Queue(client, '/q'))
      await ensemble.advance(50)
      await client.close()
    }
    expect(await beginnings(['/q'])).to.deep.equal([[0, 0]])
  })

  it('include a close() after take, as an item that was returned', async () => {
    await queue.put(0)
    const client = await open()
    await new Queue(client, '/q').take()
    await client.close()
    expect(await failuresLeft()).to.equal(9)
  })

  for (const [deliveriesMax, failures] of [
    [undefined, 8],
    [3, 1],
  ] as const)
    it(`are no crashes if release 0.5 had ${failures} of them, with deliveriesMax ${deliveriesMax}`, async () => {
      await queue.putAll([1000, 1000])
      for (const number of range(2)) await deliverWithoutRecord(number, failures)
      expect(await beginnings(['/q'], { deliveriesMax })).to.deep.equal([[0, 0]])
    })

  for (const attempts of [1, 12])
    it(`end an item after ${attempts} attempts, whatever stops and crashes it has had`, async () => {
      queue = new Queue(zk, '/q', { attempts })
      await queue.put(0)
      await rollOut(3, obey, { attempts })
      await lose(0, 9)
      expect(await failuresLeft()).to.equal(attempts)
    })

  for (const attempts of [1, 50])
    it(`end only the item that crashes its workers, after 10 crashes, with ${attempts} attempts`, async () => {
      await queue.putAll([0, 'fatal', ...range(6)])
      expect(await crashLoop(['/q'], { attempts })).to.equal(10)
      expect([await dead(), await queue.size()]).to.deep.equal([['fatal'], 1])
    })

  for (const options of [{}, { attempts: 2 }, { deliveriesMax: 2 }])
    it(`do not include a postponement, with ${JSON.stringify(options)}`, async () => {
      queue = new Queue(zk, '/q', options)
      await queue.put(0)
      for (const n of range(12)) await (await queue.take()).postpone(n % 2 === 0 ? 0 : 100)
      expect(await failuresLeft()).to.equal(options.attempts ?? options.deliveriesMax ?? 10)
    })

  it('include the crashes before a postponement', async () => {
    await queue.put('fatal')
    await lose(0, 6)
    await (await queue.take()).postpone(0)
    expect(await crashLoop(['/q'], { attempts: 2 })).to.equal(4)
    expect(await dead()).to.deep.equal(['fatal'])
  })

  it('include stops if deliveriesMax is given', async () => {
    await queue.put(0)
    await rollOut(3, obey, { deliveriesMax: 2 })
    expect(await dead()).to.deep.equal([0])
  })

  it('include a stop after an uncaught exception', async () => {
    await queue.put(0)
    await rollOut(11, item => process.emit('uncaughtExceptionMonitor', new Error('a bug')) && obey(item))
    expect(await dead()).to.deep.equal([0])
  })

  it('need no record to return or finish an item', async () => {
    await queue.put(0)
    await (await queue.take()).retry()
    await queue.put(1)
    const item = await queue.take()
    await zk.delete('/q/returned', { recursive: true })
    await item.done()
    await zk.setAcl('/q', READ_ACL_UNSAFE)
    await (await queue.take()).retry()
    expect(await queue.take()).to.include({ value: 1, deliveries: 2 })
  })

  it('include a run beyond runTimeoutMs, which frees its slot, and log each dead letter', async () => {
    await queue.putAll(range(3))
    const signals: AbortSignal[] = []
    const handle: Handle = ({ lease }) => signals.push(lease.signal) && hang()
    void work(handle, { runTimeoutMs: 100 }, new Queue(zk, '/q', { deliveriesMax: 2 }))
    await ensemble.advance(2000)
    expect(signals.map(({ reason }) => reason.cause.code)).to.deep.equal(Array(6).fill('OPERATION_TIMEOUT'))
    expect(lines.filter(line => /dead letter.*within 100 ms \(runTimeoutMs\)/.test(line))).to.have.length(3)
    for (const runTimeoutMs of [0, 1.5, 2 ** 31, '1'] as number[])
      await refused(queue.work(hang, { runTimeoutMs }), 'BAD_ARGUMENTS')
  })
})
