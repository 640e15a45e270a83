/** K18: which deliveries make an item a dead letter. */
import { expect } from 'chai'
import { type Client, json, op, READ_ACL_UNSAFE } from '../../../../lib/index.js'
import { Queue, type QueueItem, type QueueOptions, type WorkOptions } from '../../../../lib/recipes/index.js'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.js'
import { resultOf } from '../../../support/peers/observations.js'
import { refused } from '../../../support/refusal.js'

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
    const path = `${root}/entries/entry-100-000000000${number}/lost`
    await zk.multi(range(times).flatMap(() => [op.create(path), op.delete(path)]))
  }

  /** Restarts the workers of these queues until the item `fatal` has stopped ending their client. */
  async function crashLoop(paths: string[], options: QueueOptions): Promise<number> {
    for (let crashes = 0; ; crashes++) {
      const client = await open()
      const handle: Handle = ({ value }) => (value === 'fatal' ? pause(30).then(() => client.close()) : pause(100))
      const ends = paths.map(path => work(handle, { concurrency: 4, timeout: 500 }, new Queue(client, path, options)))
      if (!(await ensemble.run(Promise.all(ends))).includes('CLOSED')) return crashes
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

  it('run the suspects of two queues one after the other', async () => {
    const seconds: number[] = []
    const began = ensemble.clock.now()
    for (const path of ['/q', '/r']) {
      await new Queue(zk, path).put(0)
      await lose(0, 2, path)
      const handle = () => seconds.push(Math.floor((ensemble.clock.now() - began) / 1000)) && pause(1000)
      void work(handle, {}, new Queue(zk, path))
    }
    await ensemble.advance(3000)
    expect(seconds).to.deep.equal([0, 1])
  })

  it('run a suspect alone, but no item that has thrown or was lost once, and time no slot out for it', async () => {
    await queue.putAll(range(5))
    for (const _ of range(3)) await (await queue.take()).retry()
    await lose(1, 1)
    await lose(2, 2)
    const began = ensemble.clock.now()
    const seconds: number[] = []
    const handle = () => seconds.push(Math.floor((ensemble.clock.now() - began) / 1000)) && pause(1000)
    await ensemble.run(work(handle, { concurrency: 4, timeout: 300 }))
    expect(seconds).to.deep.equal([0, 0, 1, 2, 2])
    expect(await zk.getChildren('/q/returned')).to.deep.equal([])
  })

  it('K5: let a handler that hangs hold the other slots back for a minute', async () => {
    await queue.putAll(range(4))
    await lose(1, 2)
    await lose(2, 2)
    const seen: unknown[] = []
    void work(({ value }) => seen.push(value) && hang(), { concurrency: 4 })
    await ensemble.advance(61_000)
    expect(seen).to.deep.equal([0, 1])
    await ensemble.advance(60_000)
    expect(seen).to.deep.equal([0, 1, 3])
  })

  it('do not include the crashes that an item has outlived, even at its last delivery', async () => {
    await queue.put(0)
    await lose(0, 2)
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
    await queue.putAll(range(2))
    await (await queue.take()).retry()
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
