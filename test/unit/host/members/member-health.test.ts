import { expect } from 'chai'
import { MemberHealthTracker } from '../../../../lib/host/members/member-health.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'

describe("a leader's sightings of a member", () => {
  const id = 2 as PeerId
  const member = { id, address: 'memory://2', role: 'observer', incarnation: 'first' } as const
  let health: MemberHealthTracker
  let hasQuorum: boolean
  beforeEach(() => {
    hasQuorum = true
    health = new MemberHealthTracker(1 as PeerId, 1000)
  })

  function look(now: number, learner?: { caughtUp?: boolean }, incarnation = 'first', epoch = 1) {
    const members = [{ ...member, incarnation }]
    const learners = learner ? [{ peer: id }] : []
    const liveness = new Map(learner && [[id, { silentMs: 0, caughtUp: true, ...learner }]])
    return health.take({ now, epoch, members, learners, liveness, quorum: { isQuorum: () => hasQuorum } }).get(id)
  }

  it('begin at zero, and count a stall of the leader as one tick', () => {
    expect(look(100_000)).to.include({ caughtUp: false, forMs: 0, awayMs: 0 })
    expect(look(100_500)).to.include({ forMs: 500, awayMs: 500 })
    expect(look(900_000)).to.include({ forMs: 1500, awayMs: 1500 })
  })

  it('P14: continue those that it made as a follower, without the time in which it had no leader', () => {
    const liveness = new Map([[1 as PeerId, { silentMs: 0, caughtUp: true }]])
    for (const now of [0, 900]) health.follow({ now, epoch: 1, members: [member], liveness })
    health.pause()
    expect(look(50_000, undefined, 'first', 2)).to.include({ forMs: 900, awayMs: 900 })
  })

  it('P14: keep the time that it was caught up, unless it is slow to reach a new leader', () => {
    for (const now of [0, 900]) look(now, {})
    expect(look(1000, undefined, 'first', 2)).to.include({ caughtUp: false, forMs: 0 })
    expect(look(1100, {}, 'first', 2)).to.include({ caughtUp: true, forMs: 1000 })
    for (const now of [2000, 2800, 3500]) look(now, undefined, 'first', 3)
    expect(look(3600, {}, 'first', 3)).to.include({ caughtUp: true, forMs: 0 })
  })

  it('P14: count no time in which the leader had no quorum, and are forgotten after four ticks of it', () => {
    for (const now of [0, 500]) look(now)
    hasQuorum = false
    for (const now of [1000, 1500]) look(now)
    hasQuorum = true
    expect(look(1600)).to.include({ awayMs: 600 })
    health.expire(5601)
    expect(look(5601)).to.include({ awayMs: 0 })
  })

  it('restart for another directory with the same id', () => {
    look(0)
    expect(look(500, undefined, 'second')).to.include({ forMs: 0, awayMs: 0 })
  })

  it('find a lagging learner present, and away when its link has ended', () => {
    expect(look(1000, {})).to.include({ caughtUp: true })
    expect(look(1001, { caughtUp: false })).to.include({ caughtUp: false, awayMs: undefined })
    expect(look(1002)).to.include({ caughtUp: false, awayMs: 0 })
  })
})
