/** Which time each member uses, when clocks are wrong and when they only seem so. */
import { expect } from 'chai'
import type { Options } from 'express-rate-limit'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { openMap } from '../../../lib/client/shared/open-shared.ts'
import type { MajorityClock } from '../../../lib/host/members/majority-clock.ts'
import { VivariumStore } from '../../../lib/integrations/express-rate-limit/index.ts'
import { busNetworkOf } from '../../../lib/platform/transport/bus-network.ts'
import type { VirtualEnsembleOptions } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { HostScript } from '../scripted/host-script.ts'

const [MINUTE, HOUR] = [60_000, 3_600_000]
const EPOCH_MS = 1_800_000_000_000

/** What three members log after a step of all their clocks. */
const allSet = (seconds: number) =>
  Array(3).fill(
    `the clock of this machine was set forward by ${seconds} s. Sessions, locks and elections do not depend on it`,
  )

describe('the time of a member', function () {
  this.timeout(60_000)
  let script: HostScript
  let warnings: string[]

  /** Member 3 leads three. @param errors of the machines' clocks at each start, by id from 1 */
  async function begin(errors: readonly number[], options: Partial<VirtualEnsembleOptions> = {}): Promise<void> {
    const [quiet, lines] = [() => undefined, [] as string[]]
    warnings = lines
    script = await HostScript.begin({
      voters: errors.length,
      pace: id => ({ wallMs: EPOCH_MS + errors[id - 1]!, sleeps: true }),
      logger: () => ({ debug: quiet, info: quiet, warn: line => void lines.push(line), error: quiet }),
      ...options,
      peer: { tickMs: 2000, containerCheckIntervalMs: 5000, ...options.peer },
    })
    await script.pass(1000)
  }

  const secondsOff = (time: number) => Math.round((time - EPOCH_MS - script.time.now()) / 1000) + 0
  /** In seconds, for each running member. */
  const errors = () => script.ensemble.running.map(({ host }) => secondsOff(host!.parts.time.wall()))
  const reasons = ({ opened }: VirtualPeer) =>
    opened!.health().causes.flatMap(({ code, message }) => (code === 'time-ahead' ? message : []))
  const step = (ms: number, ...ids: number[]) => {
    for (const id of ids) script.peer(id).process!.stepWall(ms)
  }
  async function stampError(): Promise<number> {
    const zk = await script.client(script.leader)
    return secondsOff((await script.of(zk.set('/', ''))).mtime)
  }

  describe('with a majority', () => {
    it("C32: is the majority's for an outvoted clock, which only that member reports", async () => {
      await begin([0, 0, 2 * HOUR])
      expect([errors(), await stampError()]).to.deep.equal([[0, 0, 0], 0])
      expect(script.peers.map(reasons)).to.deep.equal([
        [],
        [],
        ["the clock of peer 3 is 7200 s ahead of most members' clocks, so this peer uses their time"],
      ])
      step(-2 * HOUR, 3)
      expect([errors(), script.peers.flatMap(reasons)]).to.deep.equal([[0, 0, 0], []])
    })

    it("is the machine's up to 30 s", async () => {
      await begin([0, 0, 29_000])
      expect([errors(), reasons(script.peer(3))]).to.deep.equal([[0, 0, 29], []])
      step(2000, 3)
      expect(errors()).to.deep.equal([0, 0, 0])
    })

    it('follows within two seconds if all clocks step, also in txns', async () => {
      await begin([0, 0, 0])
      step(2 * HOUR, 1, 2, 3)
      await script.pass(2000)
      expect([await stampError(), errors(), warnings]).to.deep.equal([7200, [7200, 7200, 7200], allSet(7200)])
    })

    it('C32: stays right after another member has left, and when the member is alone', async () => {
      await begin([0, 0, 2 * HOUR])
      await script.of(script.peer(1).close())
      await script.pass(12 * MINUTE)
      expect([errors(), await stampError()]).to.deep.equal([[0, 0], 0])
      await script.of(script.peer(2).close())
      await script.pass(MINUTE)
      step(-5000, 3)
      expect(errors()).to.deep.equal([0])
      step(-HOUR + 5000, 3)
      expect(errors(), 'a lone clock that is set').to.deep.equal([3600])
    })

    it('C32: is right for a member that restarts while another is down', async () => {
      await begin([2 * HOUR, 0, 0])
      await script.of(script.peer(2).close())
      await script.of(script.peer(1).close())
      await script.of(script.peer(1).start())
      await script.serving()
      expect(errors()).to.deep.equal([0, 0])
    })

    for (const errorsAtStart of [
      [0, 0, 2 * HOUR],
      [0, 2 * HOUR, 0],
    ])
      it(`C32: is right for observer ${errorsAtStart.indexOf(2 * HOUR) + 1}, linked only to the voter`, async () => {
        await begin(errorsAtStart, { voters: 1, observers: 2, peer: { reconfigEnabled: true } })
        await script.pass(2000)
        expect([script.peer(3).host!.links.all.length, errors()]).to.deep.equal([1, [0, 0, 0]])
      })

    it('C32: is right at any step after most listed members have died', async () => {
      await begin([0, 0, 0, 0, 0, 0, 0], { voters: 3, observers: 4 })
      for (const id of [4, 5, 6, 7]) script.peer(id).crash(false)
      for (let minute = 0; minute < 22; minute++) {
        await script.pass(MINUTE - 1000)
        step(2 * HOUR, 3)
        await script.pass(500)
        expect(errors(), `in minute ${minute}`).to.deep.equal([0, 0, 0])
        step(-2 * HOUR, 3)
        await script.pass(500)
      }
    })

    it('is right within ten minutes of a stop of all, if most listed members stay away', async () => {
      await begin([0, 0, 2 * HOUR, 0, 0], { voters: 3, observers: 2 })
      for (const peer of script.peers) peer.crash(false)
      await script.of(Promise.all([1, 2, 3].map(id => script.peer(id).start())))
      await script.serving()
      expect(reasons(script.peer(3))[0]).to.include('No majority')
      await script.pass(10 * MINUTE + 2000)
      expect(errors()).to.deep.equal([0, 0, 0])
    })

    it('deletes no entry if the wrong clock leads for some seconds before the third member starts', async () => {
      await begin([0, 0, 0])
      const open = async (id: number) =>
        script.of(openMap(await script.client(script.peer(id)), '/codes', { ttl: HOUR }))
      const codes = await open(1)
      await script.of(Promise.all(Array.from({ length: 600 }, (_, at) => codes.set(`${at}`, at))))
      // With equal logs, the highest id wins.
      await script.pass(1000)
      for (const peer of script.peers) peer.crash(false)
      await script.of(script.peer(3).start())
      step(2 * HOUR, 3)
      await script.of(script.peer(2).start())
      await script.serving()
      const atWrongClock = await open(3)
      script.reached('the wrong clock leads, and has ended all', script.leader.id === 3 && atWrongClock.size === 0)
      await script.pass(6000)
      await script.of(script.peer(1).start())
      await script.pass(MINUTE)
      expect([(await open(1)).size, atWrongClock.size]).to.deep.equal([600, 600])
    })

    it('sweeps no sooner than usual at a clock that is a little behind', async () => {
      await begin([-10_000, 0, 0])
      const codes = await script.of(openMap(await script.client(script.peer(1)), '/codes', { ttl: 20_000 }))
      await script.of(codes.set('a', 1))
      await script.pass(30_000)
      expect([codes.size, script.chain.now('/codes/a') !== undefined]).to.deep.equal([0, true])
      await script.soon('C32', 'it is deleted', () => script.chain.now('/codes/a') === undefined, MINUTE)
    })

    /** Creates a TTL znode of ten minutes, and stops all members. Member 3 then leads with a clock that is behind. */
    async function restartWithToken(afterMs: number): Promise<void> {
      await begin([0, 0, -2 * HOUR])
      await script.of((await script.client(script.leader)).create('/token', '', { ttl: 10 * MINUTE }))
      await script.pass(1000)
      for (const peer of script.peers) peer.crash(false)
      await script.pass(afterMs)
      await script.of(Promise.all([2, 3].map(id => script.peer(id).start())))
      await script.serving()
      await script.of(script.peer(1).start())
      script.reached('the member with that clock leads', script.leader.id === 3)
    }

    it('C10: ends no TTL znode when all clocks step', async () => {
      await restartWithToken(1000)
      await script.pass(5000)
      step(HOUR, 1, 2, 3)
      await script.pass(2 * MINUTE)
      script.demand('C10', 'it exists', script.chain.now('/token') !== undefined)
    })

    it('C32: gives a TTL znode its age after a restart with a clock that is behind', async () => {
      await restartWithToken(HOUR)
      await script.soon('C32', 'it is deleted', () => script.chain.now('/token') === undefined, 70_000)
    })

    it("gives Express a reset time by the machine's clock, from which it subtracts Date.now()", async () => {
      await begin([0, 0, 2 * HOUR])
      const store = new VivariumStore(await script.client(script.peer(3)), '/limits')
      store.init({ limit: 2, windowMs: MINUTE } as Options)
      const { resetTime } = await script.of(store.increment('ada'))
      expect(resetTime!.getTime() - script.peer(3).process!.clock.wall()).to.be.within(0, MINUTE + 1000)
    })

    it('leaves a client the network of its process', async () => {
      await begin([0])
      const { clock } = internalsOf(await script.client(script.leader))
      expect(busNetworkOf(clock)).to.equal(busNetworkOf(script.leader.process!.clock))
    })
  })

  describe('without a majority', () => {
    it("is the machine's, and both members name the difference", async () => {
      await begin([0, HOUR])
      expect(errors()).to.deep.equal([0, 3600])
      expect(reasons(script.peer(1))[0]).to.include('the clock of peer 1 is 3600 s behind that of peer 2. No majority')
      expect(reasons(script.peer(2))[0]).to.include('the clock of peer 2 is 3600 s ahead of that of peer 1')
    })

    it("C32: is the machine's for a right leader beside two members of one wrong machine", async () => {
      await begin([0, 0, 0], { host: id => (id === 3 ? 'right' : 'wrong') })
      step(2 * HOUR, 1, 2)
      await script.pass(MINUTE)
      expect([errors(), await stampError()]).to.deep.equal([[7200, 7200, 0], 0])
      expect(reasons(script.peer(3))[0]).to.include('No majority')
    })

    it('follows a step of the only machine at once, and blames no member', async () => {
      await begin([0, 0, 0], { host: () => 'one' })
      step(10 * MINUTE, 1, 2, 3)
      expect(errors()).to.deep.equal([600, 600, 600])
      await script.pass(MINUTE)
      expect([await stampError(), warnings]).to.deep.equal([600, allSet(600)])
    })

    it("is the machine's among three clocks that all differ", async () => {
      await begin([0, HOUR, -HOUR])
      expect(errors()).to.deep.equal([0, 3600, -3600])
    })

    it('does not count a member that answers no frame', async () => {
      await begin([0, 0, HOUR])
      for (const peer of script.peers) peer.crash(false)
      await script.of(script.peer(1).start())
      const { time } = script.peer(1).host!.parts
      Object.assign(time, { received() {}, refresh() {} } satisfies Partial<MajorityClock>)
      await script.of(Promise.all([2, 3].map(id => script.peer(id).start())))
      await script.pass(2 * MINUTE)
      expect(errors()).to.deep.equal([0, 0, 3600])
    })

    it('follows a step of the last member at once, and one of the last two within two seconds', async () => {
      await begin([0, 0, 0])
      await script.of(script.peer(1).close())
      step(HOUR, 2, 3)
      await script.pass(2000)
      expect(errors()).to.deep.equal([3600, 3600])
      await script.of(script.peer(2).close())
      await script.pass(1000)
      step(HOUR, 3)
      expect(errors()).to.deep.equal([7200])
    })

    it('ends the majority of a member that has left after ten minutes', async () => {
      await begin([0, 0, 0])
      await script.of(script.peer(1).close())
      await script.pass(12 * MINUTE)
      step(HOUR, 3)
      expect(errors()).to.deep.equal([0, 3600])
    })

    it('is trusted by an idle leader 10 s after a large step, with a warning at once', async () => {
      await begin([0])
      const map = await script.of(openMap(await script.client(script.leader), '/codes', { ttl: 10 * MINUTE }))
      step(2 * HOUR, 1)
      await script.pass(2000)
      expect(warnings.join()).to.match(/ms ahead of where it was.* expire early/)
      await script.pass(10_000)
      await script.of(map.set('code', 1))
      expect(map.get('code')).to.equal(1)
    })

    it('ends a TTL znode on time although its mtime is in the future', async () => {
      await begin([2 * HOUR])
      const zk = await script.client(script.leader)
      step(-2 * HOUR, 1)
      await script.of(zk.create('/token', '', { ttl: MINUTE }))
      script.reached('mtime is ahead', secondsOff(script.chain.now('/token')!.stat.mtime) > 7000)
      await script.soon('L18', 'it is deleted', () => script.chain.now('/token') === undefined, MINUTE + 6000)
    })

    it('lets a map blame no clock for times that a former clock has left', async () => {
      await begin([2 * HOUR])
      const zk = await script.client(script.leader)
      step(-2 * HOUR, 1)
      await script.of((await script.of(openMap(zk, '/codes', { ttl: MINUTE }))).set('code', 1))
      expect(warnings.join()).to.include('is or was ahead').and.not.include('Synchronise')
    })
  })

  describe('with right clocks', () => {
    /** Fails at any step of any core whose time is not that of its machine. */
    function expectNoCorrection(): void {
      script.listen(id => {
        const { host, process } = script.peer(id)
        if (host !== undefined) script.equal('C32', `the time of ${id}`, host.parts.time.wall(), process!.clock.wall())
      })
    }

    for (const how of ['pause', 'sleep'] as const)
      it(`C32: is the machine's after a ${how} of a minute in the middle of an exchange`, async () => {
        await begin([0, 0, 0], { peer: { syncLimitTicks: 100 } })
        expectNoCorrection()
        const { host, process } = script.peer(1)
        for (const link of host!.links.all) host!.parts.time.refresh(link)
        process![how]()
        await script.pass(MINUTE)
        process!.resume()
        await script.pass(2 * MINUTE)
        expect(script.peers.flatMap(reasons)).to.deep.equal([])
      })

    it("C32: is the machine's over links that take seconds", async () => {
      await begin([0, 0, 0], { delayMs: random => random.between(1, 2) })
      expectNoCorrection()
      script.ensemble.slowness = 1500
      await script.pass(5 * MINUTE)
      expect(script.peers.flatMap(reasons)).to.deep.equal([])
    })
  })
})
