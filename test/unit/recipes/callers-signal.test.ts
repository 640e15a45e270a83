/** The caller's signal asks a running function to stop, and the function keeps its grant until it has ended. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'chai'
import { type Client, json } from '../../../lib/index.ts'
import { aborted } from '../../../lib/platform/waits.ts'
import { type Lease, Lock, lead, MultiLock, Queue, type QueueItem, Semaphore } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { refused } from '../../support/refusal.ts'

type Run = <R>(work: (lease: Lease) => Promise<R>, options?: { signal: AbortSignal }) => Promise<R>

describe("the caller's signal", () => {
  let ensemble: Ensemble
  let zk: Client<number>
  let stop: AbortController
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
    zk = await ensemble.client(1, { codec: json })
    stop = new AbortController()
  })
  afterEach(() => ensemble.close())

  const pause = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))

  const runs: Record<string, Run> = {
    lead: (work, options) => lead(zk, '/a', work, options),
    'Lock.run': (work, options) => new Lock(zk, '/a').run(work, options),
    'MultiLock.run': (work, options) => new MultiLock(zk, ['/a', '/b']).run(work, options),
    'Semaphore.run': (work, options) => new Semaphore(zk, '/a', { permits: 1 }).run(work, options),
  }
  for (const [name, run] of Object.entries(runs)) {
    it(`aborts the lease of ${name}, and the next holder waits for the function`, async () => {
      const order: string[] = []
      let next: Promise<unknown> | undefined
      const work = async (lease: Lease) => {
        next = run(async () => order.push('next'))
        ensemble.clock.schedule(100, () => stop.abort())
        await aborted(lease.signal)
        await pause(3000)
        order.push('first')
        return lease.signal.reason.code
      }
      expect(await ensemble.run(run(work, { signal: stop.signal }))).to.equal('ABORTED')
      await ensemble.run(next!)
      expect(order).to.deep.equal(['first', 'next'])
    })

    it(`makes ${name} reject with ABORTED if a function of Node.js ends by it`, async () => {
      const work = ({ signal }: Lease) => {
        queueMicrotask(() => stop.abort())
        return sleep(60_000, undefined, { signal })
      }
      await refused(ensemble.run(run(work, { signal: stop.signal })), 'ABORTED')
    })
  }

  describe('in Queue.work', () => {
    /** Aborts while the handler runs. Resolves with the deliveries of the item if it is still in the queue. */
    async function afterAbort(handle: (item: QueueItem<number>) => unknown): Promise<number | undefined> {
      const queue = new Queue(zk, '/q')
      await queue.put(1)
      const aborting = (item: QueueItem<number>) => {
        ensemble.clock.schedule(100, () => stop.abort())
        return handle(item)
      }
      await ensemble.run(queue.work(aborting, { signal: stop.signal }))
      return (await queue.size()) === 0 ? undefined : (await queue.take({ timeout: 100 })).deliveries
    }

    it('lets a handler that ignores it finish its item', async () => {
      expect(await afterAbort(() => pause(1000))).to.equal(undefined)
    })

    it('returns at once the item of a handler that ignores it and throws', async () => {
      const failing = () => pause(1000).then(() => Promise.reject(new Error('no such customer')))
      expect(await afterAbort(failing)).to.equal(2)
    })

    it('returns at once the item of a handler that stops early', async () => {
      expect(await afterAbort(({ lease }) => aborted(AbortSignal.any([lease.signal])))).to.equal(2)
    })

    it('returns at once the item of a handler that throws by it', async () => {
      expect(await afterAbort(({ lease }) => aborted(lease.signal).then(() => lease.signal.throwIfAborted()))).to.equal(
        2,
      )
    })

    it('lets a handler that has seen it end its item itself', async () => {
      expect(await afterAbort(item => aborted(item.lease.signal).then(() => item.done()))).to.equal(undefined)
    })

    it('is not needed to end at an empty queue: a timeout does so after the items in progress', async () => {
      const queue = new Queue(zk, '/q')
      await queue.put(1)
      await refused(ensemble.run(queue.work(() => pause(1000), { timeout: 100, concurrency: 2 })), 'OPERATION_TIMEOUT')
      expect(await queue.size()).to.equal(0)
    })
  })
})
