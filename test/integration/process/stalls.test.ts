/**
 * A process stalls, too briefly for the other peers to notice. The ensemble continues meanwhile. The peer has not
 * processed any of those messages when its application next calls it.
 */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { text } from '../../../lib/index.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { type Member, StallingEnsemble } from '../../support/peers/stalling-ensemble.ts'

const STALL_MS = 300

for (const [what, sleeps] of [
  ['whose process stalled', false],
  ['whose machine slept', true],
] as const)
  describe(`a peer ${what}`, () => {
    let ensemble: StallingEnsemble
    let leader: Member
    let followers: Member[]
    let warnings: string[]

    const clientOf = (peer: Member): Promise<Client<string>> =>
      ensemble.run(peer.opened!.client({ codec: text, sessionTimeoutMs: 4000 }))
    const stall = ({ process }: Member): void => (sleeps ? process!.sleep() : process!.pause())

    beforeEach(async () => {
      warnings = []
      const logger = loggerWith({ warn: message => void warnings.push(message) })
      ensemble = await StallingEnsemble.open({ peer: { tickMs: 200 }, pace: () => ({ sleeps }), logger: () => logger })
      leader = ensemble.inRole('leading')[0]!
      followers = ensemble.inRole('following')
    })
    afterEach(() => ensemble.close())

    it('C20: as a deposed leader, serves no stale read', async () => {
      const [own, other] = [await clientOf(leader), await clientOf(followers[0]!)]
      await ensemble.run(own.create('/x', 'old'))
      stall(leader)
      ensemble.cutOff(leader, 5000)
      await ensemble.until(
        () => followers[0]!.opened!.status.serving && followers[0]!.opened!.status.leader !== leader.id,
      )
      await ensemble.run(other.set('/x', 'new'))
      await ensemble.advance(STALL_MS)
      leader.process!.resume()
      expect(leader.opened!.status.serving).to.equal(false)
      const read = own.get('/x')
      await ensemble.advance(1)
      ensemble.heal()
      expect((await ensemble.run(read)).value).to.equal('new')
    })

    it('C20: as a learner, answers no read before it has what was committed meanwhile', async () => {
      const [own, other] = [await clientOf(followers[0]!), await clientOf(leader)]
      await ensemble.run(own.create('/x', 'old'))
      stall(followers[0]!)
      await ensemble.advance(STALL_MS)
      await ensemble.run(other.set('/x', 'new'))
      followers[0]!.process!.resume()
      expect((await ensemble.run(own.get('/x'))).value).to.equal('new')
    })

    it('reports the stall in its status, in health() and in one warning, and serves again once confirmed', async () => {
      const { opened, process } = followers[0]!
      const states: boolean[] = []
      opened!.status$.subscribe(({ serving }) => states.push(serving))
      await ensemble.advance(1)
      for (let count = 0; count < 3; count++) {
        stall(followers[0]!)
        await ensemble.advance(STALL_MS)
        process!.resume()
        expect([opened!.status.serving, opened!.health().ok]).to.deep.equal([false, true])
        await ensemble.until(() => opened!.status.serving)
      }
      expect(opened!.status.stalls.longestMs).to.be.within(STALL_MS - 200, STALL_MS + 1)
      expect(opened!.health().reasons).to.deep.equal(warnings)
      expect(warnings.length).to.equal(1)
      expect(states.filter(serving => !serving).length).to.equal(3)
      await ensemble.advance(60_000)
      expect(opened!.health()).to.deep.include({ ok: true, reasons: [], causes: [] })
    })
  })
