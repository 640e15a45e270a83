/**
 * A process stalls, too briefly for the other peers to notice. The ensemble continues meanwhile. The peer has not
 * processed any of those messages when its application next calls it.
 */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.js'
import { text } from '../../../lib/index.js'
import { silentLogger } from '../../../lib/platform/logger.js'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.js'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.js'

const STALL_MS = 300

for (const [what, sleeps] of [
  ['whose process stood still', false],
  ['whose machine slept', true],
] as const)
  describe(`a peer ${what}`, () => {
    let time: VirtualTime
    let ensemble: VirtualEnsemble
    let leader: VirtualPeer
    let followers: VirtualPeer[]
    let warnings: string[]

    const until = async (holds: () => boolean): Promise<void> => {
      expect(await time.run(time.now() + 60_000, holds), `${holds}`).to.equal(true)
    }
    const of = async <T>(call: Promise<T>): Promise<T> => {
      let over = false
      call
        .catch(() => undefined)
        .finally(() => {
          over = true
        })
      await until(() => over)
      return call
    }
    const pass = (ms: number): Promise<boolean> => time.run(time.now() + ms)
    const clientOf = (peer: VirtualPeer): Promise<Client<string>> =>
      of(peer.opened!.client({ codec: text, sessionTimeoutMs: 4000 }))
    const standStill = ({ process }: VirtualPeer): void => (sleeps ? process!.sleep() : process!.pause())
    /** Closes both links of the leader without notifying it, and blocks reconnection. */
    const cut = (isCut: boolean): void => {
      for (const { id } of followers)
        for (const [from, to] of [
          [id, leader.id],
          [leader.id, id],
        ] as const) {
          if (!isCut) ensemble.network.unblock(from, to)
          else {
            ensemble.network.block(from, to)
            ensemble.network.reset(from, to, 5000)
          }
        }
    }

    beforeEach(async () => {
      time = new VirtualTime()
      warnings = []
      const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) }
      const options = { voters: 3, observers: 0, networkMs: 1, diskMs: 1, splitProbability: 0, peer: { tickMs: 200 } }
      ensemble = new VirtualEnsemble({
        timeline: time,
        seed: 1,
        ...options,
        pace: () => ({ sleeps }),
        logger: () => logger,
      })
      await of(Promise.all([...ensemble.peers.values()].map(peer => peer.start())))
      await until(() => ensemble.running.every(({ opened }) => opened!.status.serving))
      leader = ensemble.running.find(({ opened }) => opened!.status.role === 'leading')!
      followers = ensemble.running.filter(peer => peer !== leader)
    })
    afterEach(async () => {
      cut(false)
      for (const peer of ensemble.running) await of(peer.close())
      await pass(60_000)
      expect(time.pending, 'events left').to.equal(0)
    })

    it('C20: as a deposed leader, serves no stale read', async () => {
      const [own, other] = [await clientOf(leader), await clientOf(followers[0]!)]
      await of(own.create('/x', 'old'))
      standStill(leader)
      cut(true)
      await until(() => followers[0]!.opened!.status.serving && followers[0]!.opened!.status.leader !== leader.id)
      await of(other.set('/x', 'new'))
      await pass(STALL_MS)
      leader.process!.resume()
      expect(leader.opened!.status.serving).to.equal(false)
      const read = own.get('/x')
      await pass(1)
      cut(false)
      expect((await of(read)).value).to.equal('new')
    })

    it('C20: as a learner, answers no read before it has what was committed meanwhile', async () => {
      const [own, other] = [await clientOf(followers[0]!), await clientOf(leader)]
      await of(own.create('/x', 'old'))
      standStill(followers[0]!)
      await pass(STALL_MS)
      await of(other.set('/x', 'new'))
      followers[0]!.process!.resume()
      expect((await of(own.get('/x'))).value).to.equal('new')
    })

    it('reports the stall in its status, in health() and in one warning, and serves again once confirmed', async () => {
      const { opened, process } = followers[0]!
      const states: boolean[] = []
      opened!.status$.subscribe(({ serving }) => states.push(serving))
      await pass(1)
      for (let count = 0; count < 3; count++) {
        standStill(followers[0]!)
        await pass(STALL_MS)
        process!.resume()
        expect([opened!.status.serving, opened!.health().ok]).to.deep.equal([false, true])
        await until(() => opened!.status.serving)
      }
      expect(opened!.status.stalls.longestMs).to.be.within(STALL_MS - 200, STALL_MS + 1)
      expect(opened!.health().reasons).to.deep.equal(warnings)
      expect(warnings.length).to.equal(1)
      expect(states.filter(serving => !serving).length).to.equal(3)
      await pass(60_000)
      expect(opened!.health()).to.deep.include({ ok: true, reasons: [], causes: [] })
    })
  })
