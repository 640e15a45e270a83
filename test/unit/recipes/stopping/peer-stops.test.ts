/** K31: the stop of a client that `start()` has not made, and of its peer. */
import { expect } from 'chai'
import { attachInternals, internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { json } from '../../../../lib/index.ts'
import { RunningCalls } from '../../../../lib/platform/stopping/running-calls.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { Queue, untilShutdown } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf } from '../../../support/peers/observations.ts'

const sleep = (ensemble: Ensemble, ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))

describe('K31: peer.leave()', () => {
  for (const [what, items] of Object.entries({ 'an idle worker': [], 'a running item': [1] }))
    it(`waits for ${what}, and goes ahead of the close() that follows the end of work`, async () => {
      await using ensemble = await openEnsemble(3, { peer: { autopilot: true } })
      const [peer, zk] = [ensemble.peers.get(1)!, await ensemble.client(1, { codec: json })]
      const queue = new Queue(zk, '/q')
      await queue.putAll(items)
      const main = queue.work(() => sleep(ensemble, 2000), { signal: zk.signal }).then(() => peer.close())
      await ensemble.advance(1000)
      await ensemble.run(Promise.all([peer.leave(), main]))
      await ensemble.advance(1000)
      expect(ensemble.peers.get(2)!.status.members.map(({ id }) => id)).to.deep.equal([2, 3])
      expect(await new Queue(await ensemble.client(2), '/q').size()).to.equal(0)
    })
})

describe('K31: the signal of a client', () => {
  for (const target of ['client', 'peer'])
    it(`aborts at SIGTERM while untilShutdown of the ${target} still has work`, async () => {
      await using ensemble = await openEnsemble(1)
      const zk = await ensemble.client(1)
      const others = process.listeners('SIGTERM')
      const work = async () => {
        // The other listeners are those of the test runner.
        for (const listener of process.listeners('SIGTERM')) if (!others.includes(listener)) listener('SIGTERM')
        return zk.signal.aborted
      }
      expect(await ensemble.run(untilShutdown(target === 'peer' ? ensemble.peers.get(1)! : zk, work))).to.equal(true)
    })

  it('has aborted if it is first read after close()', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1)
    await zk.close()
    expect(zk.signal.reason).to.include({ code: 'ABORTED' })
  })

  it('lets work resolve, although its timeout has passed beside a running item', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1, { codec: json })
    const queue = new Queue(zk, '/q')
    await queue.put(1)
    const working = resultOf(
      queue.work(() => sleep(ensemble, 2000), { signal: zk.signal, concurrency: 2, timeout: 500 }),
    )
    await ensemble.advance(1000)
    await zk.close()
    expect(await ensemble.run(working)).to.equal('undefined')
  })

  it('is needed by the recipes, which refuse a client of an earlier copy of the package', async () => {
    await using ensemble = await openEnsemble(1)
    const earlier = {}
    attachInternals(earlier, { ...internalsOf(await ensemble.client(1)), stop: undefined as never }, '', json)
    expect(() => internalsOf(earlier)).to.throw('BAD_ARGUMENTS: the client comes from an earlier copy')
  })
})

describe('K31: a handler of a signal', () => {
  it('does not count as a call of the job that has added it', async () => {
    const [calls, stop] = [new RunningCalls(), new AbortController()]
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const close = (): void => {
      calls.releaseCallers()
      calls.begin({ schedule: () => () => undefined })
      resolve(calls.isAwaited)
      stop.abort()
    }
    // A listener of a signal does not keep the process alive.
    using _ = setInterval(() => undefined, 60_000)
    await calls.during({ what: 'a job', signal: stop.signal }, async () => {
      // Nothing else listens for this signal, and it ends no process.
      process.once('SIGURG', close)
      process.kill(process.pid, 'SIGURG')
      await aborted(stop.signal)
    })
    expect([await promise, process.listenerCount('SIGURG')]).to.deep.equal([true, 0])
  })
})
