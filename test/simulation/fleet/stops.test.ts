/** Graceful stops and leaves of many members with autopilot, scripted on virtual time. */
import { expect } from 'chai'
import { Departures } from '../../../lib/host/members/departures.js'
import type { PeerOptions } from '../../../lib/host/options/peer-options.js'
import { votersOf } from '../../../lib/model/members/ensemble-config.js'
import { at, Machines } from '../join/machines.js'
import { replaceMethod } from '../mutants/mutant.js'

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, index) => first + index)

class Stopping extends Machines {
  /** The first three of `order` bootstrap the ensemble, and the others stand by. */
  static async of(order: readonly number[], own: (number: number) => Partial<PeerOptions> = () => ({})) {
    const count = order.length + 3
    const join = () =>
      at(...range(1, count).filter(number => fleet.machine(number).process && !fleet.machine(number).ended))
    const fleet: Stopping = new Stopping(count, n => ({ join, bootstrap: { expect: 3 }, autopilot: true, ...own(n) }))
    await fleet.join(...order.slice(0, 3))
    await fleet.settled((await fleet.settled(fleet.leader.client({}))).create('/kept'))
    await fleet.join(...order.slice(3))
    await fleet.pass(3000)
    return fleet
  }

  get leader() {
    return this.world.running.find(({ host }) => host!.core.leadership)!
  }

  get status() {
    return this.leader.host!.core.status
  }

  /** The numbers of their machines. */
  get voters(): number[] {
    const voters = votersOf(this.status.appliedList)
    return this.world.running.filter(({ opened }) => voters.has(opened!.id)).map(({ id }) => id)
  }

  get follower(): number {
    return this.voters.find(number => number !== this.leader.id)!
  }

  /** Resolves with the time from the last call until all have ended. */
  async end(how: 'close' | 'leave', numbers: readonly number[], gapMs = 0): Promise<number> {
    const ends: Promise<void>[] = []
    for (const number of numbers) {
      if (gapMs > 0 && ends.length > 0) await this.pass(gapMs)
      ends.push(this.machine(number).opened![how]())
    }
    const since = this.time.now()
    await this.settled(Promise.all(ends))
    return this.time.now() - since
  }

  async expectData(): Promise<void> {
    await this.until('a leader serves', () => this.leader !== undefined && this.status.serving)
    expect(this.leader.opened!.view.children('/')).to.include('kept')
    expect(this.bootstraps.size).to.equal(1)
  }
}

const byNumber = (number: number) =>
  ({ autopilot: { stay: number <= 3 ? 'permanent' : 'temporary', replaceAfterMs: 3000 } }) as const

describe('a fleet whose members stop', function () {
  this.timeout(120_000)

  it('has new voters when each old one closes as soon as a new member serves', async () => {
    const fleet = await Stopping.of([1, 2, 3])
    for (const old of [1, 2, 3]) {
      await fleet.join(old + 3)
      await fleet.end('close', [old])
    }
    await fleet.expectData()
    expect(fleet.voters).to.deep.equal([4, 5, 6])
  })

  it('hands a vote to a standby that only the leader reaches', async () => {
    const fleet = await Stopping.of([1, 2, 3])
    const [follower, standby] = [fleet.machine(fleet.follower).id, fleet.machine(4).id]
    await fleet.join(standby)
    await fleet.end('close', [standby])
    fleet.world.network.block(follower, standby)
    fleet.world.network.block(standby, follower)
    await fleet.join(standby)
    await fleet.end('close', [follower])
    expect(fleet.voters).to.include(standby)
  })

  it('deletes the ephemeral znodes of a leader before that leader hands its vote over', async () => {
    const fleet = await Stopping.of([1, 2, 3, 4])
    const { leader } = fleet
    await fleet.settled((await fleet.settled(leader.client({}))).create('/own', undefined, { ephemeral: true }))
    await fleet.end('close', [leader.id])
    await fleet.expectData()
    expect(fleet.voters).to.have.length(3)
    expect(fleet.leader.opened!.view.get('/own')).to.equal(undefined)
  })

  it('does not delay a voter whose only standby is down, nor a standby', async () => {
    const fleet = await Stopping.of([1, 2, 3, 4])
    expect(await fleet.end('close', [4])).to.be.below(30)
    expect(await fleet.end('close', [fleet.follower])).to.be.below(30)
  })

  it('closes a voter within closeTimeoutMs if its leader never answers', async () => {
    const fleet = await Stopping.of([1, 2, 3, 4])
    const { follower } = fleet
    fleet.isolate(follower)
    expect(await fleet.end('close', [follower])).to.be.below(5000)
  })

  it('gives the vote of a dead voter to the new directory at its address', async () => {
    const fleet = await Stopping.of([1, 2, 3], () => ({ dataDir: ':memory:' }))
    const { follower } = fleet
    fleet.crash(follower)
    await fleet.join(follower)
    await fleet.pass(500)
    expect(fleet.voters).to.deep.equal([1, 2, 3])
  })

  for (const gapMs of [0, 200])
    it(`needs one election when 7 of 10 leave ${gapMs} ms apart, the leader first`, async () => {
      const fleet = await Stopping.of(range(1, 10))
      const { leader, status } = fleet
      await fleet.end('leave', [leader.id, ...range(1, 7).filter(number => number !== leader.id)], gapMs)
      await fleet.expectData()
      expect(fleet.voters).to.deep.equal([8, 9, 10])
      expect(fleet.status.appliedList.members).to.have.length(3)
      expect(fleet.status.epoch).to.equal(status.epoch + 1)
    })

  it('lets members leave by their entries where no notices arrive, as with release 0.2', async () => {
    const restore = replaceMethod(Departures.prototype, 'send', () => () => undefined)
    try {
      const fleet = await Stopping.of([1, 2, 3, 4, 5])
      const leavers = fleet.voters.filter(number => number !== fleet.leader.id)
      await fleet.end('leave', leavers)
      expect(fleet.voters).to.have.members([fleet.leader.id, 4, 5])
    } finally {
      restore()
    }
  })

  for (const [order, gapMs] of [
    [[1, 2, 3, 4, 5], 0],
    [[5, 1, 4, 2, 3], 30],
    [[1, 2, 4, 5, 3], 5000],
  ] as const)
    it(`serves with its three permanent members after ${order} have stopped ${gapMs} ms apart`, async () => {
      const fleet = await Stopping.of([1, 4, 5, 2, 3], byNumber)
      expect(fleet.voters).to.deep.equal([1, 2, 3])
      await fleet.end('close', order, gapMs)
      await fleet.join(1, 2, 3)
      await fleet.pass(5000)
      await fleet.expectData()
      expect(fleet.voters).to.deep.equal([1, 2, 3])
    })

  it('leaves the data with the only member on disk when all stop at once', async () => {
    const fleet = await Stopping.of([1, 2, 3], number => (number === 1 ? {} : { dataDir: ':memory:' }))
    await fleet.end('close', [1, 2, 3])
    await fleet.join(1)
    await fleet.expectData()
  })

  it('publishes the stay that a member has after a restart', async () => {
    const fleet = await Stopping.of([1, 2, 3])
    const machine = fleet.machine(fleet.follower)
    await fleet.end('close', [machine.id])
    const { id } = await fleet.settled(machine.start({ autopilot: { stay: 'temporary' } }))
    await fleet.pass(5000)
    expect(fleet.leader.opened!.memberList.members[id]).to.include({ stay: 'temporary' })
  })
})
