/** `tryAcquire` at a member whose replica lags behind a release that another client has awaited. */
import { tracingChannel } from 'node:diagnostics_channel'
import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { type Lease, Lock, MultiLock, ReadWriteLock, Semaphore } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { upTo } from '../../../support/peers/observations.ts'

type Make = (zk: Client) => { acquire(): Promise<Lease>; tryAcquire(): Promise<Lease | undefined> }

const recipes: Record<string, Make> = {
  Lock: zk => new Lock(zk, '/lock'),
  ReadWriteLock: zk => new ReadWriteLock(zk, '/table').write,
  MultiLock: zk => new MultiLock(zk, ['/a', '/b']),
  Semaphore: zk => new Semaphore(zk, '/permits', { permits: 1 }),
}

describe('tryAcquire', () => {
  let ensemble: Ensemble
  let clients: Client[]

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 7 })
    clients = await Promise.all([1, 2, 3].map(id => ensemble.client(id)))
  })
  afterEach(() => ensemble.close())

  async function syncsOf(work: () => Promise<unknown>): Promise<number> {
    const { start } = tracingChannel('vivarium:call')
    const operations: string[] = []
    const count = (call: unknown) => operations.push((call as { operation: string }).operation)
    start.subscribe(count)
    await ensemble.run(work).finally(() => start.unsubscribe(count))
    return operations.filter(each => each === 'sync').length
  }

  for (const [name, make] of Object.entries(recipes))
    it(`K27: of a ${name} is not refused after a release that another client has awaited`, () =>
      ensemble.run(async () => {
        for (const n of upTo(12)) {
          const [holder, next] = [clients[n % 3]!, clients[(n + 1 + ((n >> 2) % 2)) % 3]!]
          await (await make(holder).acquire()).release()
          const lease = await make(next).tryAcquire()
          expect(lease, `try ${n}`).not.to.equal(undefined)
          await lease!.release()
        }
      }))

  it('K27: shares no sync that was sent before it began', () =>
    ensemble.run(async () => {
      for (const n of upTo(24)) {
        const [holder, next] = [clients[n % 3]!, clients[(n + 1 + ((n >> 2) % 2)) % 3]!]
        const held = await new Lock(holder, '/lock').acquire()
        await next.sync()
        const earlier = new Lock(next, '/lock').tryAcquire()
        await held.release()
        const leases = await Promise.all([earlier, new Lock(next, '/lock').tryAcquire()])
        expect(leases.filter(Boolean), `try ${n}`).to.have.length(1)
        await Promise.all(leases.map(lease => lease?.release()))
      }
    }))

  it('sends no sync if it succeeds, and few for many refusals', async () => {
    const lock = new Lock(clients[0]!, '/lock')
    expect(await syncsOf(() => lock.tryAcquire())).to.equal(0)
    expect(await syncsOf(() => Promise.all(upTo(200).map(() => lock.tryAcquire())))).to.be.within(1, 2)
  })
})
