/** The position of a client and its waits, with each reply and each report of the peer in an exact order. */
import { expect } from 'chai'
import type { ReplicaProgress } from '../../../../lib/client/channel/channel.ts'
import { Positions, type Reach } from '../../../../lib/client/session/positions.ts'
import type { ClientRequest } from '../../../../lib/model/messages/request.ts'
import type { ResponseAt } from '../../../../lib/model/messages/response.ts'
import { ZERO, type Zxid, zxid } from '../../../../lib/model/zxid.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

function open(way: 'beside a peer' | 'over connect()') {
  const syncs: ((answer: ResponseAt) => void)[] = []
  const polls: ((progress: ReplicaProgress) => void)[] = []
  const nextProgress = () => new Promise<ReplicaProgress>(resolve => polls.push(resolve))
  const mirrors = { areCurrent: true }
  const session = {
    channel: { clock: new VirtualClock(), nextProgress: way === 'beside a peer' ? nextProgress : undefined },
    gate: { early: new WeakMap<ClientRequest, never>(), markMirrors: () => () => mirrors.areCurrent },
    ...{ lastZxidSeen: zxid(5, 1), attached: true, current: true, end: undefined },
    sendInternal: (_request: unknown, answered: (answer: ResponseAt) => void) => void syncs.push(answered),
  }
  const positions = new Positions(session)
  const ends: Reach[] = []
  return {
    ...{ session, positions, syncs, polls, mirrors, ends },
    wait: (position: Zxid) => positions.wait(position, reach => ends.push(reach)),
    answerSync: (at: Zxid) => syncs.shift()!({ zxid: at, response: { kind: 'done' } }),
    replace(): void {
      positions.replaced()
      session.lastZxidSeen = ZERO
    },
  }
}

describe('the position of a client', () => {
  it('C33: outlasts its replica until the next one answers, and then follows that to lower zxids', () => {
    const { session, positions, replace } = open('beside a peer')
    positions.saw(zxid(5, 9))
    replace()
    expect(positions.own).to.deep.equal(zxid(5, 9))
    session.lastZxidSeen = zxid(2, 1)
    expect(positions.own).to.deep.equal(zxid(2, 1))
  })
})

describe('a wait for a position', () => {
  it('is followed by 15 further polls, so that later messages need not wait', async () => {
    const { positions, polls, wait } = open('beside a peer')
    wait(zxid(5, 2))
    for (const [index, report] of polls.entries()) {
      report({ zxid: zxid(5, 2 + index), hasLeader: true })
      await settled()
      expect(positions.check(zxid(5, 2 + index))).to.equal('reached')
      expect(polls.length).to.be.at.most(16)
    }
    expect(polls).to.have.length(16)
  })

  it('C33: is not ended by a report of a replica that has been replaced', async () => {
    const { session, positions, polls, wait, replace } = open('beside a peer')
    wait(zxid(5, 2))()
    replace()
    polls[0]!({ zxid: zxid(5, 9), hasLeader: true })
    polls[1]!({ zxid: zxid(2, 1), hasLeader: true })
    await settled()
    session.lastZxidSeen = zxid(2, 1)
    expect(positions.check(zxid(2, 2))).to.equal(undefined)
  })

  for (const former of ['replica', 'process'])
    it(`C33: is ended only by a reply, while the mirrors have the state of a former ${former}`, async () => {
      const { session, positions, polls, ends, wait, replace } = open('beside a peer')
      Object.assign(session.channel, { isTakingOver: former === 'process' })
      session.lastZxidSeen = ZERO
      if (former === 'replica') replace()
      wait(zxid(5, 2))
      polls[0]!({ zxid: zxid(5, 2), hasLeader: true })
      await settled()
      Object.assign(session.channel, { isTakingOver: false })
      positions.review()
      expect(ends).to.deep.equal([])
      session.lastZxidSeen = zxid(5, 1)
      positions.review()
      expect(ends).to.deep.equal(['reached'])
    })

  it('C33: is not ended by a sync that was sent before it began', () => {
    const { syncs, ends, wait, answerSync } = open('over connect()')
    wait(zxid(5, 2))
    wait(zxid(5, 3))
    answerSync(zxid(5, 2))
    expect([ends, syncs.length]).to.deep.equal([['reached'], 1])
    answerSync(zxid(5, 3))
    expect(ends).to.deep.equal(['reached', 'reached'])
  })

  it('C33: lasts until the mirrors have what the reads have, and needs no sync for that', () => {
    const { positions, syncs, mirrors, ends, wait } = open('over connect()')
    mirrors.areCurrent = false
    expect(positions.check(zxid(5, 1))).to.equal(undefined)
    wait(zxid(5, 1))
    mirrors.areCurrent = true
    positions.review()
    expect([ends, syncs.length]).to.deep.equal([['reached'], 0])
  })

  it('C33: is followed by a sync at the next server, if the session has not got the reply that ended it', () => {
    const { session, positions, syncs, wait, answerSync } = open('over connect()')
    wait(zxid(5, 2))
    answerSync(zxid(5, 2))
    positions.attaching()
    expect(syncs).to.have.length(1)
    answerSync(zxid(5, 2))
    session.lastZxidSeen = zxid(5, 2)
    positions.attaching()
    expect(syncs).to.have.length(0)
  })
})
