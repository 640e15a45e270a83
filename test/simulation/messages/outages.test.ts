/** No message overtakes a write: what a receiver does around a lost quorum, an expired session and a lossy restore. */
import { expect } from 'chai'
import { withoutStoreWait } from '../../../lib/client/calls/recipe-calls.ts'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { LEADERLESS_MS } from '../../../lib/model/timing.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import type { Instance } from '../fleet/store/instance.ts'
import { storeRun } from '../fleet/store/store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../fleet/store/stored-fleet.ts'
import { storeFaults } from '../fleet/store/virtual-store.ts'
import { LaggingBench, type Way } from './lagging-bench.ts'

const REFUSED_LIVE = 'OPERATION_TIMEOUT not-applied, live'

for (const way of ['in process', 'thread', 'wire'] satisfies Way[])
  describe(`a receiver in an outage, ${way}${way === 'thread' ? ' @long' : ''}`, () => {
    const bench = new LaggingBench(way)

    it('C33: serves a sender that is ahead without a quorum, and refuses only while its mirrors are live', async () => {
      const { ensemble, ahead, behind, leader } = bench
      const sender = await bench.open(behind.id)
      const ask = () => bench.timed(sender.bus.request('state', 'k', null))
      await ensemble.run(behind.bus.serve('state', () => behind.tokens.state))
      await ask()
      await bench.lag()
      // As if it had read at the member that is ahead. Two members that can talk would be a quorum.
      internalsOf(sender.zk).positions.saw(internalsOf(ahead.zk).positions.own)
      await Promise.all([ensemble.kill(leader), ensemble.kill(ahead.id)])
      const began = ensemble.clock.now()
      const lastMs = new Map<string, number>()
      while (ensemble.clock.now() - began < 4000) {
        const [result] = await ask()
        lastMs.set(`${result}, ${behind.tokens.state}`, ensemble.clock.now() - began)
        await ensemble.advance(50)
      }
      // A client of connect() learns of the loss only when its server ends the connection.
      expect([...lastMs.keys()]).to.deep.equal([...(way === 'wire' ? [REFUSED_LIVE] : []), 'stale, stale'])
      expect(lastMs.get(REFUSED_LIVE) ?? 0).to.be.below(LEADERLESS_MS + 500)
    })

    it('C33: waits again in its next session, from the moment that its mirror is live', async () => {
      const { ensemble, ahead, behind } = bench
      const heard = await bench.listen(behind)
      const { id } = behind.zk.session
      await bench.lag()
      await ensemble.until(() => behind.tokens.state === 'stale')
      await ahead.bus.publish('news', 'cut off')
      await ensemble.advance(2 * behind.zk.session.timeoutMs)
      const atLive: unknown[] = []
      const { positions } = internalsOf(behind.zk)
      behind.tokens.state$.subscribe(state => state === 'live' && atLive.push(positions.check(zxid(99, 1))))
      ensemble.heal()
      await ensemble.until(() => behind.zk.session.id !== id && ahead.bus.subscribers('news') === 1)
      await ensemble.advance(3000)
      expect(atLive).to.deep.equal([undefined])
      await ahead.zk.delete('/tokens/a')
      await bench.lag()
      await ahead.bus.publish('news', 'renewed')
      ensemble.clock.schedule(300, () => ensemble.heal())
      await ensemble.advance(500)
      expect([heard[0], heard.at(-1)]).to.deep.equal(['cut off false', 'renewed true'])
    })
  })

describe('a sender whose write a restore has lost', function () {
  this.timeout(120_000)

  it('C33: is not waited for in the new epoch, and exchanges later writes in order', async () => {
    const play = async (fleet: StoredFleet): Promise<void> => {
      const [first] = (await fleet.begin(1)) as [Instance]
      const sender = first.zk!
      const bus = await Bus.open(sender, '/bus')
      await sender.create('/token', 'saved')
      await fleet.pass(BACKUP_MS)
      fleet.failStore(storeFaults.refusing, first)
      await withoutStoreWait(sender).set('/token', 'lost')
      const lost = sender.position()
      first.machine.host!.failAsLeftOut('ENSEMBLE_MISMATCH', 'it is left out')
      const [second] = fleet.add(1) as [Instance]
      await fleet.takeWrites('A6', [second])
      const receiver = second.zk!
      const token = await receiver.mirror('/token')
      expect([sender.position(), token.get()]).to.deep.equal([lost, 'saved'])
      expect(internalsOf(receiver).positions.check(internalsOf(sender).positions.own)).to.equal('reached')

      await (await Bus.open(receiver, '/bus')).serve('token', () => token.get()!)
      fleet.heal()
      await fleet.settle('A6')
      const own = await sender.mirror('/token')
      await bus.serve('own', () => own.get()!)
      const back = await Bus.open(receiver, '/bus')
      for (const value of ['a', 'b', 'c']) {
        await withoutStoreWait(sender).set('/token', value)
        expect(await bus.request('token', 'k', '')).to.equal(value)
        await withoutStoreWait(receiver).set('/token', value + value)
        expect(await back.request('own', 'k', '')).to.equal(value + value)
      }
      expect(BigInt(sender.position()) >> 32n > BigInt(lost) >> 32n).to.equal(true)
    }
    expect((await storeRun({ name: 'C33: a lost position', play }, 1)).violation).to.equal(undefined)
  })
})
