import assert from 'node:assert/strict'
import { PROMISE_MS } from '../../../../lib/host/durability/learner-waits.ts'
import { at, hexAt, Member } from './member.ts'

const promise = (counter: number) => ({ stored: hexAt(counter), unasked: true as const })

describe('a leader with a journal', () => {
  function leaderAfterQuestion(): Member {
    const leader = new Member('leading')
    leader.hasCheapGroups = true
    leader.apply(1, '/a')
    leader.receive({ toStore: hexAt(1) })
    leader.store(1)
    assert.deepEqual([leader.uploads.splice(0), leader.frames.splice(0)], [[at(1)], [promise(1)]])
    return leader
  }

  it('stores the next lasting txn at its commit, after a learner has asked', () => {
    const leader = leaderAfterQuestion()
    leader.apply(2)
    assert.deepEqual(leader.uploads, [])
    leader.apply(3, '/a')
    leader.store(3)
    assert.deepEqual([leader.uploads, leader.frames], [[at(3)], [promise(3)]])
    assert.equal(leader.writes.waitedMs, 0)
  })

  const ends: Record<string, (leader: Member) => unknown> = {
    'the learner has not asked for long': leader => leader.clock.advance(PROMISE_MS),
    'the journal has closed': leader => (leader.hasCheapGroups = false),
  }
  for (const [reason, end] of Object.entries(ends))
    it(`keeps its last promise, and gives no other, once ${reason}`, async () => {
      const leader = leaderAfterQuestion()
      await end(leader)
      leader.apply(2, '/a')
      leader.store(2)
      leader.apply(3, '/a')
      assert.deepEqual([leader.uploads, leader.frames], [[at(2)], [{ stored: hexAt(2) }]])
    })

  it('takes a repeated question for no wait', async () => {
    const leader = leaderAfterQuestion()
    await leader.clock.advance(PROMISE_MS)
    leader.receive({ toStore: hexAt(1) })
    assert.deepEqual(leader.frames, [{ stored: hexAt(1) }])
  })

  it('stores what it has applied before its promise', () => {
    const leader = new Member('leading')
    leader.hasCheapGroups = true
    leader.apply(1, '/a')
    leader.writes.want(at(1))
    leader.store(1)
    leader.apply(2, '/a')
    leader.receive({ toStore: hexAt(1) })
    assert.deepEqual([leader.uploads, leader.frames], [[at(1), at(2)], [promise(1)]])
  })

  it('tells no learner that does not wait', () => {
    const leader = new Member('leading')
    leader.hasCheapGroups = true
    leader.apply(1, '/a')
    leader.writes.want(at(1))
    leader.store(1)
    leader.apply(2, '/a')
    assert.deepEqual([leader.uploads, leader.frames], [[at(1)], []])
  })
})

describe('a learner with a promise', () => {
  function waitingLearner(): Member {
    const follower = new Member('following')
    follower.apply(1, '/a')
    follower.receive(promise(1))
    follower.apply(2, '/a')
    follower.apply(3, '/a')
    follower.writes.want(at(3))
    return follower
  }

  it('does not ask while each frame renews it', () => {
    const follower = waitingLearner()
    for (const counter of [2, 3]) follower.receive(promise(counter))
    assert.deepEqual([follower.writes.stored, follower.frames], [at(3), []])
  })

  for (const counter of [1, 2])
    it(`asks once when a frame ends it, with the store at ${counter}`, () => {
      const follower = waitingLearner()
      follower.receive({ stored: hexAt(counter) })
      assert.deepEqual(follower.frames, [{ toStore: hexAt(3) }])
    })

  it('asks if the frame does not come', async () => {
    const follower = waitingLearner()
    await follower.clock.advance(250)
    assert.deepEqual(follower.frames, [{ toStore: hexAt(3) }])
  })

  it('asks the leader of the next epoch', () => {
    const follower = new Member('following')
    follower.receive(promise(1))
    follower.serve({ epoch: 2 })
    follower.apply(2, '/a')
    follower.writes.want(at(2))
    assert.deepEqual(follower.frames, [{ toStore: hexAt(2) }])
  })
})
