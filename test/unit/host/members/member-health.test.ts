import { expect } from 'chai'
import type { LearnerStatus } from '../../../../lib/core/peer-status.js'
import { MemberHealthTracker } from '../../../../lib/host/members/voter-safety.js'
import type { PeerId } from '../../../../lib/model/ids.js'
import { ZERO, zxidFromBigint } from '../../../../lib/model/zxid.js'

describe("a leader's sightings of a member", () => {
  const [id, committed] = [2 as PeerId, zxidFromBigint(0x100000005n)]
  let health: MemberHealthTracker
  beforeEach(() => {
    health = new MemberHealthTracker(1 as PeerId, 1000)
  })

  function look(now: number, learner?: Partial<LearnerStatus>, incarnation = 'first') {
    const members = [{ id, address: 'memory://2', role: 'observer', incarnation } as const]
    const learners = learner
      ? [{ peer: id, caughtUp: true, acked: committed, heardAt: now, protocol: 5, ...learner }]
      : []
    return health.take({ now, members, learners, committed }).get(id)
  }

  it('begin at zero, and count a stall of the leader as one tick', () => {
    expect(look(100_000)).to.include({ caughtUp: false, forMs: 0, awayMs: 0 })
    expect(look(100_500)).to.include({ forMs: 500, awayMs: 500 })
    expect(look(900_000)).to.include({ forMs: 1500, awayMs: 1500 })
  })

  it('restart for another directory with the same id', () => {
    look(0)
    expect(look(500, undefined, 'second')).to.include({ forMs: 0, awayMs: 0 })
  })

  it('find it lagging after a tick of silence, and away when its link has ended', () => {
    expect(look(1000, { heardAt: 0 })).to.include({ caughtUp: true })
    expect(look(1001, { heardAt: 0 })).to.include({ caughtUp: false, awayMs: undefined })
    expect(look(1002)).to.include({ caughtUp: false, awayMs: 0 })
  })

  it('give its log a tick to catch up', () => {
    expect([0, 999, 1000].map(now => look(now, { acked: ZERO })?.caughtUp)).to.deep.equal([true, true, false])
  })
})
