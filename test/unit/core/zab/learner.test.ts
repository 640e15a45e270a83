import { expect } from 'chai'
import type { Learner } from '../../../../lib/core/zab/learner.ts'
import { EMPTY_DIGEST } from '../../../../lib/model/tree/digest.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { logOf, op, proposal, VOTERS, ZabWorld } from './zab-world.ts'

const one = proposal(zxid(1, 1), ZERO)
const two = proposal(zxid(1, 2), zxid(1, 1))

/** Brings the learner to where it has promised epoch 1 and waits for entries. */
function promised(world: ZabWorld, learner: Learner): void {
  learner.start()
  learner.onMessage({ kind: 'leaderInfo', epoch: world.epochs.accepted + 1 }, 0)
  learner.onEpochsSaved(op(1))
  world.effects()
}

/** Brings the learner to where it has its leader's empty log and serves. */
function broadcasting(world: ZabWorld, learner: Learner): void {
  promised(world, learner)
  learner.onMessage({ kind: 'diff', after: ZERO }, 0)
  learner.onMessage({ kind: 'newLeader', epoch: 1, zxid: ZERO }, 0)
  learner.onEpochsSaved(op(2))
  learner.onMessage({ kind: 'upToDate', committed: ZERO }, 0)
}

describe('learner', () => {
  it('Z4: answers a new epoch only when its promise is durable, and a known one without counting', () => {
    const world = new ZabWorld()
    const learner = world.learner()
    learner.start()
    learner.onMessage({ kind: 'leaderInfo', epoch: 3 }, 0)
    expect(world.effects()).to.deep.equal([
      { kind: 'send', link: 1, message: { kind: 'learnerInfo', role: 'participant', acceptedEpoch: 0 } },
      { kind: 'saveEpochs', op: 1, epochs: { accepted: 3, current: 0 } },
    ])
    learner.onEpochsSaved(op(1))
    expect(world.sent()).to.deep.equal([[1, { kind: 'ackEpoch', currentEpoch: 0, lastZxid: ZERO, counted: true }]])

    const again = world.learner()
    again.onMessage({ kind: 'leaderInfo', epoch: 3 }, 0)
    expect(world.sent()).to.deep.equal([[1, { kind: 'ackEpoch', currentEpoch: 0, lastZxid: ZERO, counted: false }]])
  })

  it('Z4: leaves a leader of an older epoch', () => {
    const world = new ZabWorld([], { accepted: 5, current: 5 })
    const learner = world.learner()
    learner.onMessage({ kind: 'leaderInfo', epoch: 4 }, 0)
    expect(world.reported).to.deep.equal(['roleEnded: unexpected leaderInfo from the leader while joined'])
  })

  it('Z18: log durable, then epoch durable, then ACK; and only then later proposals', () => {
    const world = new ZabWorld()
    const learner = world.learner()
    promised(world, learner)
    learner.onMessage({ kind: 'diff', after: ZERO }, 0)
    learner.onMessage({ kind: 'proposal', proposal: one }, 0)
    learner.onMessage({ kind: 'newLeader', epoch: 1, zxid: zxid(1, 1) }, 0)
    learner.onMessage({ kind: 'proposal', proposal: two }, 0)
    expect(world.effects()).to.deep.equal([
      { kind: 'append', op: 2, proposals: [one] },
      { kind: 'append', op: 3, proposals: [two] },
    ])
    world.log.logged(zxid(1, 1))
    learner.onLogged()
    expect(world.effects()).to.deep.equal([
      { kind: 'saveEpochs', op: 4, epochs: { accepted: 1, current: 1, electorates: [VOTERS] } },
    ])
    world.log.logged(zxid(1, 2))
    learner.onLogged()
    expect(world.effects()).to.deep.equal([])
    learner.onEpochsSaved(op(4))
    expect(world.sent()).to.deep.equal([
      [1, { kind: 'ackNewLeader', epoch: 1 }],
      [1, { kind: 'ack', zxid: zxid(1, 2) }],
    ])
  })

  it('Z17: acknowledges a proposal when it is on the disk, once', () => {
    const world = new ZabWorld()
    const learner = world.learner()
    broadcasting(world, learner)
    world.effects()
    learner.onMessage({ kind: 'proposal', proposal: one }, 0)
    expect(world.effects()).to.deep.equal([{ kind: 'append', op: 3, proposals: [one] }])
    world.log.logged(zxid(1, 1))
    learner.onLogged()
    learner.onLogged()
    expect(world.effects()).to.deep.equal([{ kind: 'send', link: 1, message: { kind: 'ack', zxid: zxid(1, 1) } }])
  })

  it('Z14: leaves a leader whose entries have a gap', () => {
    const world = new ZabWorld()
    const learner = world.learner()
    promised(world, learner)
    learner.onMessage({ kind: 'diff', after: ZERO }, 0)
    learner.onMessage({ kind: 'proposal', proposal: two }, 0)
    expect(world.effects()).to.deep.equal([])
    expect(world.reported).to.deep.equal(['roleEnded: unexpected proposal from the leader while syncing'])
  })

  it('Z19: truncates its log at or before the requested zxid, and reports the new end', () => {
    const world = new ZabWorld(logOf(1, 3), { accepted: 1, current: 1 })
    const learner = world.learner()
    promised(world, learner)
    learner.onMessage({ kind: 'truncate', after: zxid(1, 2) }, 0)
    expect(world.effects()).to.deep.equal([
      { kind: 'truncate', op: 2, after: zxid(1, 2) },
      { kind: 'send', link: 1, message: { kind: 'ackEpoch', currentEpoch: 1, lastZxid: zxid(1, 2), counted: false } },
    ])
  })

  it('Z20: stops with HISTORY_CONFLICT instead of truncating applied entries, and keeps its data', () => {
    const world = new ZabWorld(logOf(1, 3), { accepted: 1, current: 1 })
    world.log.commit(zxid(1, 3))
    for (let next = world.log.nextToApply(); next !== undefined; next = world.log.nextToApply())
      world.log.markApplied(next)
    const learner = world.learner()
    promised(world, learner)
    learner.onMessage({ kind: 'truncate', after: zxid(1, 2) }, 0)
    expect(world.reported).to.deep.equal(['fatal: HISTORY_CONFLICT'])
    expect(world.effects()).to.deep.equal([])
    learner.onMessage({ kind: 'snapshotBegin', zxid: zxid(1, 1), time: 0, digest: EMPTY_DIGEST }, 0)
    expect(world.reported).to.deep.equal(['fatal: HISTORY_CONFLICT', 'fatal: HISTORY_CONFLICT'])
    expect(world.effects()).to.deep.equal([])
  })

  it('D11: does the same for committed entries that it has not applied yet', () => {
    const world = new ZabWorld(logOf(1, 3), { accepted: 1, current: 1 })
    world.log.commit(zxid(1, 2))
    const learner = world.learner()
    promised(world, learner)
    learner.onMessage({ kind: 'truncate', after: zxid(1, 1) }, 0)
    learner.onMessage({ kind: 'snapshotBegin', zxid: zxid(1, 1), time: 0, digest: EMPTY_DIGEST }, 0)
    expect(world.reported).to.deep.equal(['fatal: HISTORY_CONFLICT', 'fatal: HISTORY_CONFLICT'])
    expect(world.effects()).to.deep.equal([])
  })

  it('Z18: does not acknowledge NEWLEADER while a snapshot is on its way to the disk', () => {
    const world = new ZabWorld()
    const learner = world.learner()
    promised(world, learner)
    learner.onMessage({ kind: 'snapshotBegin', zxid: zxid(1, 1), time: 0, digest: EMPTY_DIGEST }, 0)
    learner.onMessage({ kind: 'newLeader', epoch: 1, zxid: zxid(1, 1) }, 0)
    expect(world.effects().map(each => each.kind)).to.deep.equal(['installSnapshot'])
    world.log.snapshotInstalled(op(2))
    learner.onSnapshotInstalled()
    expect(world.effects()).to.deep.equal([
      { kind: 'saveEpochs', op: 3, epochs: { accepted: 1, current: 1, electorates: [VOTERS] } },
    ])
  })

  it('Z16: a commit beyond what it was sent ends the role', () => {
    const world = new ZabWorld()
    const learner = world.learner()
    broadcasting(world, learner)
    learner.onMessage({ kind: 'commit', zxid: zxid(1, 1) }, 0)
    expect(world.reported).to.deep.equal([
      'established',
      'roleEnded: unexpected commit from the leader while broadcast',
    ])
    expect(world.log.committed).to.deep.equal(ZERO)
  })
})
