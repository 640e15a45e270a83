import { expect } from 'chai'
import { type Decision, FastLeaderElection } from '../../../../lib/core/election/fast-leader-election.ts'
import { isBetter, type Vote } from '../../../../lib/core/election/vote.ts'
import { protocolOptions } from '../../../../lib/core/protocol-options.ts'
import { majority } from '../../../../lib/core/quorum/quorum.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Notification, RoleName } from '../../../../lib/model/messages/messages.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

const peer = (id: number): PeerId => id as PeerId
const vote = (leader: number, epoch: number, counter: number): Vote => ({
  leader: peer(leader),
  epoch,
  zxid: zxid(epoch, counter),
})
const says = (role: RoleName, round: number, { leader, epoch, zxid: at }: Vote): Notification => ({
  kind: 'notification',
  role,
  leader,
  epoch,
  zxid: at,
  round,
})

/** The election of one peer, with a record of everything it sends. */
function election(self: number, own: Vote, options: { round?: number; linked?: number[] } = {}) {
  const said: [to: number | 'all', heard: Notification][] = []
  const peers = {
    announce: (notification: Notification) => void said.push(['all', notification]),
    reply: (to: PeerId, notification: Notification) => void said.push([to, notification]),
    linked: () => (options.linked ?? [1, 2, 3].filter(id => id !== self)).map(peer),
  }
  const quorum = majority([1, 2, 3].map(peer))
  const setup = { self: peer(self), quorum, peers, options: protocolOptions() }
  return { elect: new FastLeaderElection(setup, own, options.round ?? 1, 0), said }
}

describe('fast leader election', () => {
  it('E1: prefers the later epoch, then the longer log, then the larger id', () => {
    const ascending = [vote(3, 1, 9), vote(1, 2, 1), vote(2, 2, 1), vote(1, 2, 2)]
    for (const [i, a] of ascending.entries())
      for (const [j, b] of ascending.entries()) expect(isBetter(a, b)).to.equal(i > j)
  })

  it('converges on the best of three, without waiting when all linked voters agree', () => {
    const votes = [vote(1, 1, 5), vote(2, 1, 7), vote(3, 1, 6)]
    const peers = votes.map((own, index) => election(index + 1, own))
    const decisions: (Decision | undefined)[] = peers.map(({ elect }) => elect.start(0))
    for (let sent = true; sent;) {
      sent = false
      for (const [from, { said }] of peers.entries()) {
        for (const [to, heard] of said.splice(0)) {
          sent = true
          for (const [index, { elect }] of peers.entries()) {
            if (index === from || (to !== 'all' && to !== index + 1)) continue
            if (decisions[index] === undefined) decisions[index] = elect.onNotification(peer(from + 1), heard, 0)
          }
        }
      }
    }
    for (const decision of decisions) expect(decision).to.deep.equal({ vote: votes[1], round: 1 })
  })

  it('waits for a better vote while a linked voter disagrees, and then decides', () => {
    const { elect } = election(2, vote(2, 1, 7))
    elect.start(0)
    expect(elect.onNotification(peer(1), says('looking', 1, vote(2, 1, 7)), 10)).to.equal(undefined)
    expect(elect.tick(10 + protocolOptions().finalizeWaitMs - 1)).to.equal(undefined)
    expect(elect.tick(10 + protocolOptions().finalizeWaitMs)).to.deep.equal({ vote: vote(2, 1, 7), round: 1 })
  })

  it('Z29: does not decide for a candidate that has lost its disk since it got the votes', () => {
    const { elect } = election(1, vote(1, 1, 5), { round: 4 })
    elect.start(0)
    elect.onNotification(peer(3), says('looking', 4, vote(3, 1, 7)), 0)
    elect.onNotification(peer(3), { ...says('looking', 1, vote(3, 0, 0)), unsynced: true, empty: true }, 10)
    expect(elect.tick(1000)).to.equal(undefined)
    expect(elect.notification()).to.include({ leader: 1, round: 5 })
  })

  it('E2: adopts no vote of a lower round, and replies to its sender', () => {
    const { elect, said } = election(1, vote(1, 1, 5), { round: 4 })
    elect.start(0)
    said.length = 0
    elect.onNotification(peer(3), says('looking', 3, vote(3, 9, 9)), 0)
    expect(said).to.deep.equal([[3, says('looking', 4, vote(1, 1, 5))]])
  })

  it('E2: a higher round clears the tally', () => {
    const { elect } = election(2, vote(2, 1, 7))
    elect.start(0)
    elect.onNotification(peer(1), says('looking', 1, vote(2, 1, 7)), 0)
    expect(elect.onNotification(peer(3), says('looking', 2, vote(3, 1, 6)), 0)).to.equal(undefined)
    expect(elect.round).to.equal(2)
    expect(elect.tick(10_000)).to.equal(undefined)
  })

  it('E3: follows no candidate that it has not heard from directly', () => {
    const { elect } = election(1, vote(1, 1, 5))
    elect.start(0)
    elect.onNotification(peer(2), says('looking', 1, vote(3, 1, 6)), 0)
    expect(elect.tick(10_000)).to.equal(undefined)
    expect(elect.onNotification(peer(3), says('looking', 1, vote(3, 1, 6)), 10_000)).to.deep.equal({
      vote: vote(3, 1, 6),
      round: 1,
    })
  })

  for (const [what, linked] of [
    ['is gone', [2]],
    ['is under repair', [2, 3]],
  ] as const) {
    it(`L1: begins another round when a quorum backs a candidate that ${what}`, () => {
      const { elect, said } = election(1, vote(1, 1, 5), { round: 4, linked: [...linked] })
      elect.start(0)
      if (linked.length > 1)
        elect.onNotification(peer(3), { ...says('looking', 1, vote(3, 0, 0)), role: 'repairing' }, 0)
      elect.onNotification(peer(2), says('looking', 4, vote(3, 1, 9)), 0)
      expect(said.at(-1)![1]).to.include({ leader: 3, round: 4 })
      expect(elect.tick(10_000)).to.equal(undefined)
      expect(said.at(-1)![1]).to.include({ leader: 1, round: 5 })
    })
  }

  it('E2, E3: joins an established leader of any round, and its own round does not go back', () => {
    const { elect } = election(1, vote(1, 3, 5), { round: 6 })
    elect.start(0)
    const established = vote(3, 4, 1)
    expect(elect.onNotification(peer(2), says('following', 2, established), 0)).to.equal(undefined)
    expect(elect.onNotification(peer(3), says('leading', 2, established), 0)).to.deep.equal({
      vote: established,
      round: 6,
    })
  })

  it('E5: replies to non-voters, but does not count them', () => {
    const { elect, said } = election(2, vote(2, 1, 7))
    elect.start(0)
    said.length = 0
    expect(elect.onNotification(peer(9), says('looking', 8, vote(9, 9, 9)), 0)).to.equal(undefined)
    expect(said).to.deep.equal([[9, says('looking', 1, vote(2, 1, 7))]])
    expect(elect.round).to.equal(1)
  })

  it('resends its vote with exponential back-off', () => {
    const { elect, said } = election(1, vote(1, 1, 5), { linked: [] })
    elect.start(0)
    const { notificationMinMs } = protocolOptions()
    for (const at of [notificationMinMs, notificationMinMs * 2, notificationMinMs * 3]) elect.tick(at)
    expect(said).to.have.length(3)
  })

  it('E7: a damaged voter proposes no candidate, and none of its votes count', () => {
    const { elect, said } = election(1, vote(1, 1, 5))
    elect.start(0)
    elect.onNotification(peer(2), says('looking', 1, vote(1, 1, 5)), 0)
    const damaged = { ...says('looking', 1, vote(1, 1, 5)), role: 'repairing' } as const
    expect(elect.onNotification(peer(2), damaged, 0)).to.equal(undefined)
    expect(elect.tick(1_000_000), 'its own vote alone').to.equal(undefined)
    expect(said.filter(([to]) => to === 2)).to.have.lengthOf(1)
  })

  it('L1: a non-voter does not reply to an older round, which would start an endless exchange', () => {
    const { elect, said } = election(4, vote(4, 0, 0), { round: 4, linked: [1, 2, 3] })
    elect.onNotification(peer(1), says('looking', 1, vote(1, 1, 5)), 0)
    expect(said).to.deep.equal([])
  })

  describe('with empty disks', () => {
    function unsynced(isFirstStart: () => boolean, self = 1) {
      const said: Notification[] = []
      const peers = {
        announce: (heard: Notification) => void said.push(heard),
        reply: () => {},
        linked: () => [peer(2)],
      }
      const setup = { self: peer(self), quorum: majority([1, 2, 3].map(peer)), peers, options: protocolOptions() }
      const voterState = { own: { unsynced: true, empty: true } as const, isFirstStart }
      return { elect: new FastLeaderElection({ ...setup, voterState }, vote(self, 0, 0), 1, 0), said }
    }
    const asUnsynced = (heard: Notification): Notification => ({ ...heard, unsynced: true, empty: true })

    it('Z29: announces that it has never synced, and elects no leader with another such voter', () => {
      const { elect, said } = unsynced(() => false)
      elect.start(0)
      expect(said[0]).to.include({ unsynced: true, empty: true })
      expect(elect.onNotification(peer(2), asUnsynced(says('looking', 1, vote(2, 0, 0))), 0)).to.equal(undefined)
      expect(elect.tick(60_000)).to.equal(undefined)
    })

    it('E6: does not adopt a vote for itself that describes its lost disk (seed 26 with two wiped of five)', () => {
      const { elect, said } = unsynced(() => false)
      elect.start(0)
      elect.onNotification(peer(2), says('looking', 1, vote(1, 3, 7)), 0)
      elect.onNotification(peer(2), says('looking', 5, vote(1, 3, 7)), 0)
      expect(said.map(each => [each.round, each.leader, each.epoch])).to.deep.equal([
        [1, 1, 0],
        [5, 1, 0],
      ])
    })

    it('L1: a vote for a candidate that has lost its disk ends with the round (seed 237 with two wiped of five)', () => {
      const { elect } = election(1, vote(1, 1, 5))
      elect.start(0)
      elect.onNotification(peer(2), says('looking', 1, vote(3, 1, 7)), 0)
      elect.onNotification(peer(3), asUnsynced(says('looking', 1, vote(2, 1, 6))), 0)
      expect(elect.notification()).to.include({ round: 1, leader: 3 })
      expect(elect.tick(60_000)).to.equal(undefined)
      expect(elect.notification()).to.include({ round: 2, leader: 1 })
    })

    it('Z29: counts all of them at bootstrap, including earlier votes', () => {
      let first = false
      const { elect } = unsynced(() => first)
      elect.start(0)
      elect.onNotification(peer(2), asUnsynced(says('looking', 1, vote(2, 0, 0))), 0)
      first = true
      expect(elect.tick(1)).to.deep.equal({ vote: vote(2, 0, 0), round: 1 })
    })

    it('L1: votes for itself as soon as it counts, whichever vote it had adopted (seed 800000561)', () => {
      let first = false
      const { elect } = unsynced(() => first, 3)
      elect.start(0)
      elect.onNotification(peer(1), asUnsynced(says('looking', 3, vote(1, 0, 0))), 0)
      expect(elect.notification()).to.include({ round: 3, leader: 1 })
      first = true
      elect.onNotification(peer(2), asUnsynced(says('looking', 3, vote(3, 0, 0))), 0)
      expect(elect.notification()).to.include({ round: 3, leader: 3 })
    })

    it('Z29: follows the leader that a quorum of others has elected, and is not counted by a synced voter', () => {
      const { elect } = unsynced(() => false)
      elect.start(0)
      elect.onNotification(peer(2), says('looking', 1, vote(2, 3, 7)), 0)
      expect(elect.onNotification(peer(3), says('looking', 1, vote(2, 3, 7)), 0)?.vote).to.deep.equal(vote(2, 3, 7))
      const other = election(2, vote(2, 3, 7))
      other.elect.start(0)
      other.elect.onNotification(peer(1), asUnsynced(says('looking', 1, vote(2, 3, 7))), 0)
      expect(other.elect.tick(60_000)).to.equal(undefined)
    })
  })
})
