/** All instances stop, while their work still uses the bus. */
import { EventEmitter } from 'node:events'
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { json, ZooKeeperError } from '../../../lib/index.ts'
import { Shutdown } from '../../../lib/platform/shutdown.ts'
import { Bus, RateLimiter } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'

async function instance(ensemble: Ensemble, name: string) {
  const zk = await ensemble.client(1, { codec: json })
  const internals = internalsOf(zk)
  const schedule = internals.clock.schedule.bind(internals.clock)
  const close = (): Promise<void> => shutdown.finishWork().then(() => zk.close())
  const shutdown = new Shutdown(close, undefined, { signals: new EventEmitter(), schedule, watchHttp() {} })
  internals.started = {}
  shutdown.parts = internals.parts
  const bus = await Bus.open(zk, '/bus')
  const unsaved = new Set<unknown>()
  await bus.serve('rooms', (_key, _request, lease) => unsaved.add(lease) && name, {
    onRelease: lease => unsaved.delete(lease),
  })
  const limiter = new RateLimiter(zk, '/limit', { limit: 9, windowMs: 600_000, durable: false })
  const work = { timeout: 60_000 }
  shutdown.enter(work)
  return {
    unsaved,
    ask: () => bus.request('rooms', 'key', 0, { timeout: 1000 }),
    take: async () => (await limiter.take('key')).remaining,
    signal: () => shutdown.begin(new ZooKeeperError('ABORTED', 'a signal')),
    endWork: () => Promise.all([shutdown.leave(work), ensemble.advance(1000)]),
  }
}

for (const apartMs of [0, 700])
  describe(`two instances that stop ${apartMs} ms apart`, () => {
    async function stopBoth(ensemble: Ensemble) {
      const [first, second] = [await instance(ensemble, 'first'), await instance(ensemble, 'second')]
      await ensemble.advance(2000)
      await first.take()
      first.signal()
      if (apartMs > 0) await ensemble.advance(apartMs)
      second.signal()
      await ensemble.advance(1000)
      return { first, second }
    }

    it('answer requests until the last work has ended, and then call onRelease', async () => {
      await using ensemble = await openEnsemble(1)
      const { first, second } = await stopBoth(ensemble)
      expect(await first.ask()).to.be.oneOf(apartMs > 0 ? ['second'] : ['first', 'second'])
      await second.endWork()
      expect(await first.ask()).to.equal('first')
      await first.endWork()
      expect([first.unsaved.size, second.unsaved.size]).to.deep.equal([0, 0])
    })

    it('keep exact counts', async () => {
      await using ensemble = await openEnsemble(1)
      const { first, second } = await stopBoth(ensemble)
      expect([await first.take(), await second.take()]).to.deep.equal([7, 6])
      await second.endWork()
      expect(await first.take()).to.equal(5)
      await first.endWork()
    })
  })
