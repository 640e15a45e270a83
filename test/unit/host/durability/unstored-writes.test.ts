import assert from 'node:assert/strict'
import { STORE_LATE_MS } from '../../../../lib/host/durability/unstored-writes.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { at, BACKUP_MS, hexAt, Member } from './member.ts'

describe('the writes that the store may lack', () => {
  it('are known by their paths until the store has them', () => {
    const member = new Member('following')
    const { writes } = member
    member.apply(1, '/a/b')
    member.apply(2, '/c', 'setData')
    assert.deepEqual([writes.stateOf('/a/b'), writes.stateOf('/a'), writes.childrenOf('/a')], [at(1), ZERO, at(1)])
    assert.deepEqual(writes.childrenOf('/'), ZERO)
    member.store(1)
    assert.deepEqual([writes.stateOf('/a/b'), writes.childrenOf('/a'), writes.stateOf('/c')], [ZERO, ZERO, at(2)])
  })

  it('do not include the txns after the last lasting one', () => {
    const member = new Member('following')
    member.apply(1, '/a')
    member.apply(2)
    member.store(1)
    assert.deepEqual(member.writes.stored, at(2))
    member.apply(3)
    assert.deepEqual(member.writes.stored, at(3))
  })

  it('are none while all voters have disks', () => {
    const member = new Member('following')
    member.serve({ volatile: false })
    member.apply(1, '/a')
    assert.deepEqual([member.writes.stored, member.writes.stateOf('/a')], [at(1), ZERO])
  })

  it('cause one upload at a time, which later waits share', () => {
    const leader = new Member('leading')
    for (const counter of [1, 2, 3]) {
      leader.apply(counter, '/a')
      leader.writes.want(at(counter))
    }
    assert.deepEqual(leader.uploads, [at(1)])
    leader.store(1)
    assert.deepEqual([leader.uploads, leader.frames], [[at(1), at(3)], [{ stored: hexAt(1) }]])
  })

  it('cause no upload before the regular backup, if no answer waits', async () => {
    const leader = new Member('leading')
    leader.apply(1, '/a')
    await leader.clock.advance(BACKUP_MS)
    assert.deepEqual(leader.uploads, [])
    await leader.clock.advance(250)
    assert.deepEqual(leader.uploads, [at(1)])
  })

  it('make a follower ask its leader until it answers, and never the store', async () => {
    const follower = new Member('following')
    follower.apply(1, '/a')
    follower.writes.want(at(1))
    await follower.clock.advance(250)
    follower.store(1)
    await follower.clock.advance(1000)
    assert.deepEqual(follower.frames, [{ toStore: hexAt(1) }, { toStore: hexAt(1) }])
    assert.deepEqual([follower.uploads, follower.clock.pending], [[], 0])
  })

  it('make a leader upload for its follower, or answer at once', () => {
    const leader = new Member('leading')
    leader.apply(1, '/a')
    leader.receive({ toStore: hexAt(1) })
    assert.deepEqual([leader.uploads, leader.frames], [[at(1)], []])
    leader.store(1)
    leader.receive({ toStore: hexAt(1) })
    assert.deepEqual(leader.frames, [{ stored: hexAt(1) }, { stored: hexAt(1) }])
  })

  it('make a leader keep the question about a txn that its follower has committed early', () => {
    const leader = new Member('leading')
    leader.receive({ toStore: hexAt(1) })
    assert.deepEqual([leader.uploads, leader.frames], [[], []])
    leader.apply(1, '/a')
    assert.deepEqual(leader.uploads, [at(1)])
    leader.store(1)
    assert.deepEqual(leader.frames, [{ stored: hexAt(1) }])
  })

  it('make a follower at which no answer waits ask only after the regular backup', async () => {
    const follower = new Member('following')
    follower.apply(1, '/a')
    await follower.clock.advance(BACKUP_MS - 1)
    assert.deepEqual(follower.frames, [])
    await follower.clock.advance(1)
    assert.equal(follower.frames.length, 1)
  })

  it('make such a follower repeat its question soon once an answer waits', async () => {
    const follower = new Member('following')
    follower.apply(1, '/a')
    await follower.clock.advance(1)
    follower.writes.want(at(1))
    await follower.clock.advance(250)
    assert.deepEqual(follower.frames, [{ toStore: hexAt(1) }, { toStore: hexAt(1) }])
  })

  it('are not confirmed by a member that does not lead', () => {
    const leader = new Member('leading')
    leader.apply(1, '/a')
    leader.receive({ stored: hexAt(1) })
    assert.deepEqual(leader.writes.stored, ZERO)
  })

  it('are a warning while an answer has waited too long', async () => {
    const member = new Member('following')
    member.apply(1, '/a')
    member.writes.want(at(1))
    await member.clock.advance(STORE_LATE_MS)
    assert.equal(member.writes.cause?.code, 'store-unavailable')
    member.store(1)
    assert.equal(member.writes.cause, undefined)
  })
})
