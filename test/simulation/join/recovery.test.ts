/** The recovery from a lost majority with `join`, case by case, on virtual time. */
import { expect } from 'chai'
import { Succession } from '../../../lib/fleet/join/recovery/succession.ts'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { fenceOf } from '../../../lib/model/fence.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import { zxidFromBigint } from '../../../lib/model/zxid.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { at, Machines } from './machines.ts'

const FLEET = { join: at(1, 2, 3), bootstrap: { expect: 3 }, autopilot: true }

class Fleet extends Machines {
  constructor(options: Partial<PeerOptions> = {}, seed = 1) {
    super(5, () => ({ ...FLEET, ...options }), seed)
  }

  /** Three voters and any observers, with the znode `/old`. */
  async found(...observers: readonly number[]): Promise<this> {
    await this.join(1, 2, 3)
    await this.join(...observers)
    await this.write(1, '/old')
    return this
  }

  /** Resolves with the fencing token of the write. */
  async write(machine: number, path: string): Promise<number> {
    const zk = await this.settled(this.machine(machine).opened!.client())
    await this.settled(zk.create(path, new Uint8Array()))
    const { stat } = await this.settled(zk.get(path))
    await this.settled(zk.close())
    await this.pass(100)
    return fenceOf(zxidFromBigint(stat.czxid))
  }

  lose(...machines: readonly number[]): void {
    this.crash(...machines)
    for (const machine of machines) this.machine(machine).disk.wipe()
  }

  async tokenAt(machine: number): Promise<string> {
    await this.until('a loss', () => this.machine(machine).host?.loss !== undefined)
    return this.machine(machine).host!.loss!.token
  }

  restartWith(recover: string, ...machines: readonly number[]): void {
    this.crash(...machines)
    for (const machine of machines)
      this.machine(machine)
        .start({ recover })
        .catch(() => {})
  }

  has(path: string, ...machines: readonly number[]): boolean[] {
    return machines.map(machine => this.machine(machine).opened!.view.get(path) !== undefined)
  }

  serving(...machines: readonly number[]): number[] {
    return machines.filter(machine => this.machine(machine).host?.core.status.serving)
  }

  get recoveries(): number {
    return this.log.filter(line => line.includes('recovering from the copy')).length
  }

  hasThreeVoters(): Promise<void> {
    const votes = ({ host }: VirtualPeer) => {
      const { peer, serving, appliedList } = host?.core.status ?? {}
      return serving && appliedList!.former === undefined && votersOf(appliedList!).has(peer!)
    }
    return this.until('three voters', () => [...this.world.peers.values()].filter(votes).length === 3)
  }
}

describe('the recovery from a lost majority', function () {
  this.timeout(120_000)

  for (const dataDir of ['virtual', ':memory:']) {
    it(`takes the token from an empty peer, while the survivor runs: ${dataDir}`, async () => {
      const fleet = await new Fleet({ dataDir }).found()
      const survivor = fleet.machine(1).opened
      fleet.isolate(1)
      await fleet.pass(2000)
      const lostFence = await fleet.write(2, '/lost')
      fleet.lose(2, 3)
      fleet.world.network.heal()
      fleet.start(2, 3)
      const token = await fleet.tokenAt(1)
      await fleet.pass(4000)
      expect(fleet.serving(1, 2, 3)).to.deep.equal([])

      fleet.restartWith(token, 3)
      await fleet.join(1, 2, 3)
      await fleet.hasThreeVoters()
      expect(fleet.machine(1).opened).to.equal(survivor)
      expect([fleet.has('/old', 1, 2, 3), fleet.has('/lost', 1)]).to.deep.equal([[true, true, true], [false]])
      expect(await fleet.write(2, '/new')).to.be.above(lostFence)
    })
  }

  it('J6: takes the clock only when it begins, so that its epochs lag behind it', async () => {
    const fleet = await new Fleet().found()
    const leader = () => fleet.world.running.find(({ host }) => host!.core.leadership)
    const [first, { epoch }] = [leader()!.id, leader()!.opened!.status]
    await fleet.pass(10_000)
    for (const follower of [1, 2, 3].filter(each => each !== first)) {
      fleet.crash(follower)
      await fleet.join(follower)
    }
    fleet.crash(first)
    await fleet.until('a new leader', () => leader() !== undefined)
    expect(leader()!.opened!.status.epoch).to.equal(epoch + 1)
  })

  it('tells a member that is only cut off that the others may still run', async () => {
    const fleet = await new Fleet().found()
    fleet.isolate(1)
    await fleet.tokenAt(1)
    expect(fleet.machine(1).host!.loss!.next).to.match(/may still run.*two holders.*stopped.*VIVARIUM_RECOVER/)
  })

  it('J6: passes an ensemble that began after the copy, which is in low epochs', async () => {
    const fleet = await new Fleet({ epochFromClock: false }).found()
    fleet.crash(1)
    fleet.lose(2, 3)
    await fleet.settled(fleet.machine(4).start({ join: undefined, bootstrap: 'single', epochFromClock: true }))
    const between = await fleet.write(4, '/between')
    fleet.lose(4)
    await fleet.settled(fleet.machine(1).start({ epochFromClock: true }))
    fleet.restartWith(await fleet.tokenAt(1), 2)
    await fleet.join(1, 2)
    expect(await fleet.write(1, '/new')).to.be.above(between)
  })

  it('takes the best copy, which an observer has, and keeps the other survivors running', async () => {
    const fleet = await new Fleet().found(4, 5)
    fleet.isolate(1, 4)
    await fleet.pass(2000)
    await fleet.write(2, '/late')
    fleet.lose(2, 3)
    const worse = await fleet.tokenAt(1)
    fleet.world.network.heal()
    fleet.restartWith(worse, 1)
    await fleet.pass(6000)
    expect(fleet.recoveries).to.equal(0)
    expect(fleet.log.join('\n')).to.include(`has no effect ${worse} does not name the present loss`)

    const [token, observer] = [await fleet.tokenAt(1), fleet.machine(4).opened]
    expect(fleet.machine(1).host!.loss).to.deep.include({ address: 'memory://5', token: await fleet.tokenAt(5) })
    fleet.restartWith(token, 1)
    await fleet.hasThreeVoters()
    await fleet.join(1, 4, 5)
    expect(fleet.has('/late', 1, 4, 5)).to.deep.equal([true, true, true])
    expect([fleet.recoveries, fleet.machine(4).opened === observer]).to.deep.equal([1, true])
  })

  it('does not use a token twice, at a restart or at the next loss', async () => {
    const fleet = await new Fleet().found()
    fleet.lose(2, 3)
    const token = await fleet.tokenAt(1)
    fleet.restartWith(token, 1, 2, 3)
    await fleet.hasThreeVoters()
    fleet.restartWith(token, 1, 2, 3)
    await fleet.join(1, 2, 3)
    fleet.lose(2, 3)
    fleet.restartWith(token, 1, 2, 3)
    await fleet.pass(6000)
    expect([fleet.recoveries, fleet.serving(1, 2, 3)]).to.deep.equal([1, []])

    fleet.restartWith(await fleet.tokenAt(1), 2)
    await fleet.join(1, 2, 3)
    expect(fleet.has('/old', 1, 2, 3)).to.deep.equal([true, true, true])
  })

  it('refuses a token while a quorum serves, and at the loss after that', async () => {
    const fleet = await new Fleet().found()
    const follower = [1, 2, 3].find(each => fleet.machine(each).host!.core.status.role === 'following')!
    const others = [1, 2, 3].filter(each => each !== follower)
    fleet.isolate(follower)
    const token = await fleet.tokenAt(follower)
    fleet.world.network.heal()
    fleet.restartWith(token, follower)
    await fleet.pass(4000)
    fleet.crash(...others)
    expect(await fleet.tokenAt(follower)).not.to.equal(token)
    fleet.restartWith(token, follower)
    await fleet.pass(6000)
    expect(fleet.recoveries).to.equal(0)
  })

  /** Machines 2 and 3 have kept their disks, with a write that the recovered ensemble of 1, 4 and 5 lacks. */
  async function recoveredBesideOldDisks(): Promise<Fleet> {
    const fleet = await new Fleet().found()
    fleet.crash(1)
    await fleet.pass(2000)
    await fleet.write(2, '/lost')
    fleet.crash(2, 3)
    fleet.start(1, 4, 5)
    fleet.restartWith(await fleet.tokenAt(1), 4)
    await fleet.hasThreeVoters()
    await fleet.write(4, '/new')
    return fleet
  }

  it('lets an old majority that returns join as new members', async () => {
    const fleet = await recoveredBesideOldDisks()
    const { epoch } = fleet.machine(1).host!.core.status
    await fleet.join(2, 3)
    expect([fleet.has('/new', 2, 3), fleet.has('/lost', 1, 2, 3)].flat()).to.deep.equal([
      true,
      true,
      false,
      false,
      false,
    ])
    expect(fleet.log.filter(line => line.includes('moving them to before-recovery'))).to.have.length(2)
    expect(fleet.machine(1).host!.core.status.epoch).to.equal(epoch)
  })

  async function stopsOldMajority(): Promise<void> {
    const fleet = await recoveredBesideOldDisks()
    const { epoch } = fleet.machine(1).host!.core.status
    fleet.isolate(2, 3)
    await fleet.join(2, 3)
    await fleet.write(2, '/beside')
    fleet.world.network.heal()
    await fleet.pass(15_000)
    expect(fleet.serving(1, 2, 3, 4, 5)).to.deep.equal([1, 4, 5])
    expect([fleet.machine(1).host!.core.status.epoch, fleet.has('/beside', 1)]).to.deep.equal([epoch, [false]])
    await fleet.join(2, 3)
    expect(fleet.has('/new', 2, 3)).to.deep.equal([true, true])
  }

  it('stops an old majority that has served behind a partition', stopsOldMajority)

  it('kills the mutant: members ignore the other side of a recovery @mutant', async () => {
    const { review } = Succession.prototype
    Succession.prototype.review = async () => {}
    const outcome = await stopsOldMajority().catch(String)
    Succession.prototype.review = review
    expect(outcome).to.match(/^AssertionError/)
  })

  // The metadata file, the epoch and the log entry take 2 ms each.
  for (const ms of [0, 3, 5, 7]) {
    it(`loses nothing if the best copy crashes ${ms} ms after its decision`, async () => {
      const fleet = await new Fleet({}, 1 + ms).found(4)
      fleet.lose(2, 3)
      const token = await fleet.tokenAt(1)
      fleet.restartWith(token, 2, 3)
      await fleet.until('the decision', () => fleet.recoveries > 0)
      await fleet.pass(ms)
      fleet.crash(1)
      await fleet.join(1, 2, 3, 4)
      expect(fleet.has('/old', 1, 2, 3, 4)).to.deep.equal([true, true, true, true])
    })
  }
})
