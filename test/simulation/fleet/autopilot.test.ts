/** Autopilot and graceful leaves, scripted on virtual time with the default timeouts. */
import { expect } from 'chai'
import { rules } from '../../../lib/host/members/rules.ts'
import type { Peer, PeerOptions } from '../../../lib/index.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { at } from '../join/machines.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { Piloted, range } from './piloted.ts'

const isLinked = ({ host }: VirtualPeer, machine: number) =>
  host!.links.all.some(({ address }) => address === at(machine)[0])

class Leaving extends Piloted {
  static async of(count: number, options: Partial<PeerOptions> = {}): Promise<Leaving> {
    const fleet = new Leaving(12, () => options)
    await fleet.join(1, 2, 3)
    await fleet.join(...range(4, count))
    await fleet.pass(6000)
    fleet.log.length = 0
    return fleet
  }

  async leave(...numbers: number[]): Promise<void> {
    await this.settled(Promise.all(numbers.map(number => this.machine(number).opened!.leave())))
    await this.pass(1000)
  }
}

describe('a fleet with autopilot', function () {
  this.timeout(60_000)

  it('replaces a voter after replaceAfterMs without an election, reports why, and readmits it', async () => {
    const fleet = await Leaving.of(4)
    const [dead, leader] = [fleet.followers[0]!, fleet.leader.opened!]
    const [{ id }, { epoch }] = [fleet.machine(dead).opened!, leader.status]
    fleet.crash(dead)
    await fleet.pass(59_000)
    const waiting = [`voter ${id} may still return within 60000 ms (replaceAfterMs)`]
    expect(leader.status.autopilot).to.deep.equal({ voters: 3, failuresSurvived: 0, waiting, decisions: [] })
    await fleet.pass(2000)
    expect(leader.status).to.nested.include({ epoch, 'autopilot.failuresSurvived': 1 })
    const { reason } = leader.status.autopilot!.decisions[0]!
    expect(reason).to.include(`promotes member 4 and removes member ${id}`)
    for (const text of [reason, ...waiting]) expect(fleet.log.filter(line => line.includes(text))).to.have.length(1)
    await fleet.join(dead)
    expect(leader.memberList.members[id]).to.include({ standby: true })
  })

  it('does not reuse the id of a removed member after an earlier one has returned', async () => {
    const fleet = await Leaving.of(3)
    for (const number of [4, 5]) await fleet.join(number)
    await fleet.leave(4, 5)
    for (const number of [4, 6]) await fleet.join(number)
    expect(fleet.machine(6).opened!.id).to.equal(6)
  })

  it('continues the timer under a new leader', async () => {
    const fleet = await Leaving.of(7, { autopilot: { voters: 5 } })
    const dead = fleet.followers[0]!
    fleet.crash(dead)
    await fleet.pass(50_000)
    fleet.crash(fleet.leader.id)
    await fleet.pass(9000)
    expect(fleet.voters).to.include(dead)
    await fleet.pass(3000)
    expect(fleet.voters).not.to.include(dead)
    await fleet.pass(50_000)
    expect(fleet.voters).to.have.members(fleet.world.running.map(({ id }) => id))
  })

  async function survivesKills(addresses: 'refuse' | 'fall silent', withinMs: number): Promise<void> {
    const fleet = await Leaving.of(6, { dataDir: ':memory:' })
    for (const killed of [fleet.leader.id, ...fleet.followers]) {
      fleet.crash(killed)
      if (addresses === 'fall silent') {
        await fleet.until('its links close', () => fleet.world.running.every(each => !isLinked(each, killed)))
        fleet.isolate(killed)
      }
      await fleet.pass(withinMs)
      expect(fleet.voters).to.have.length(3).and.not.include(killed)
    }
  }

  it('P15: replaces killed voters in memory whose addresses refuse', () => survivesKills('refuse', 1000))

  it('P15: replaces killed voters in memory whose addresses fall silent', () => survivesKills('fall silent', 3000))

  it('kills the mutant: a voter in memory waits for replaceAfterMs @mutant', async () => {
    const index = rules.findIndex(({ name }) => name === 'succeedEnded')
    const undo = replaceMethod(rules as (typeof rules)[number][], index, () => () => undefined)
    expect(await survivesKills('refuse', 1000).catch(String).finally(undo)).to.match(/^AssertionError.*not include/)
  })

  it('leaves its vote to a member in memory that is only cut off', async () => {
    const fleet = await Leaving.of(4, { dataDir: ':memory:' })
    const silent = fleet.followers[0]!
    fleet.isolate(silent)
    await fleet.pass(55_000)
    expect(fleet.voters).to.include(silent)
  })

  it('demotes a member that answers, but whose disk hangs', async () => {
    const fleet = await Leaving.of(4)
    const slow = fleet.followers[0]!
    fleet.machine(slow).disk.stall(100_000)
    await fleet.settled(fleet.leader.client({}))
    await fleet.pass(70_000)
    expect(fleet.voters).to.include(4).and.not.include(slow)
  })

  it('keeps a member that was cut off for longer than replaceAfterMs, but never lost its link', async () => {
    const fleet = await Leaving.of(4, { autopilot: { replaceAfterMs: 1000 } })
    const silent = fleet.followers[0]!
    fleet.isolate(silent)
    await fleet.pass(5000)
    expect(fleet.voters).not.to.include(silent)
    fleet.world.network.heal()
    await fleet.pass(5000)
    expect(fleet.isMember(silent)).to.equal(true)
  })

  it('goes from 7 voters to 3 when the leader and three others leave at once', async () => {
    const fleet = await Leaving.of(7, { autopilot: { voters: 7 } })
    const { followers, leader } = fleet
    await fleet.leave(leader.id, ...followers.slice(3))
    await fleet.pass(3000)
    expect(fleet.voters).to.deep.equal(followers.slice(0, 3))
    expect(fleet.list.members).to.have.length(3)
  })

  it("keeps the data of ':memory:' members that close as soon as their successors serve", async () => {
    const fleet = await Leaving.of(3, { dataDir: ':memory:' })
    const zk = await fleet.settled(fleet.leader.client({}))
    await fleet.settled(Promise.all([zk.create('/kept'), zk.create('/own', undefined, { ephemeral: true })]))
    for (const old of [[1], [2, 3], [4, 5, 6]]) {
      await fleet.join(...old.map(number => number + 3))
      await fleet.settled(Promise.all(old.map(number => fleet.machine(number).close())))
    }
    await fleet.pass(1000)
    expect(fleet.voters).to.have.members([7, 8, 9])
    expect(fleet.leader.opened!.view.children('/')).to.have.members(['kept', 'zookeeper'])
  })

  it('lets all members leave at once, and start again', async () => {
    const fleet = await Leaving.of(5)
    await fleet.leave(...range(1, 5))
    await fleet.join(...range(1, 5))
    await fleet.pass(6000)
    expect([fleet.voters.length, fleet.bootstraps.size]).to.deep.equal([3, 1])
  })

  it('keeps a quorum when a voter leaves just after another has crashed', async () => {
    const fleet = await Leaving.of(3, { dataDir: ':memory:' })
    const [dead, leaver] = fleet.followers
    fleet.crash(dead!)
    await fleet.leave(leaver!)
    await fleet.join(4, 5)
    await fleet.pass(3000)
    expect(fleet.followers).to.have.members([4, 5])
  })

  it('closes a peer whose request to leave is not answered, and reports that', async () => {
    const fleet = await Leaving.of(3)
    const peer = fleet.machine(1).opened!
    fleet.isolate(1)
    expect(await fleet.leave(1).catch(error => error.code)).to.equal('OPERATION_TIMEOUT')
    expect(peer.status.state).to.equal('closed')
  })

  for (const [when, stop] of [
    ['their leaves time out', (peer: Peer) => peer.leave({ timeout: 10 }).catch(error => error.code)],
    ['close() interrupts their leaves', (peer: Peer) => Promise.allSettled([peer.leave(), peer.close()])],
  ] as const)
    it(`takes the votes of all voters before they close, although ${when}`, async () => {
      const fleet = await Leaving.of(6)
      const voters = [1, 2, 3].map(number => fleet.machine(number).opened!)
      await fleet.settled(Promise.all(voters.map(peer => stop(peer))))
      await fleet.pass(1000)
      expect(voters.map(({ status }) => status.state)).to.deep.equal(['closed', 'closed', 'closed'])
      expect(fleet.machine(4).opened!.status.serving).to.equal(true)
      expect(fleet.voters).to.have.members([4, 5, 6])
    })

  it('closes a voter at the timeout of its leave if the other voters are down', async () => {
    const fleet = await Leaving.of(4)
    for (const number of [2, 3]) fleet.crash(number)
    const peer = fleet.machine(1).opened!
    const code = peer.leave({ timeout: 500 }).catch(error => error.code)
    await fleet.pass(600)
    expect(peer.status.state).to.equal('closed')
    expect(await code).to.equal('OPERATION_TIMEOUT')
  })

  it('finishes the leave of a voter that has no links at its timeout, as in an election', async () => {
    const fleet = await Leaving.of(4)
    const voter = fleet.machine(fleet.followers[0]!)
    fleet.isolate(voter.id)
    for (const { id } of fleet.world.running) fleet.world.network.reset(voter.id, id, 0)
    fleet.time.after(600, () => fleet.world.network.heal())
    await fleet.settled(Promise.allSettled([voter.opened!.leave({ timeout: 500 })]))
    expect(fleet.voters).to.include(4).and.not.include(voter.id)
  })

  it('changes nothing unless enabled: a member that leaves removes only itself', async () => {
    const fleet = await Leaving.of(5, { autopilot: false })
    await fleet.leave(1)
    await fleet.pass(10_000)
    expect(fleet.voters).to.have.members([2, 3])
    expect(fleet.leader.opened!.status.autopilot).to.equal(undefined)
  })
})
