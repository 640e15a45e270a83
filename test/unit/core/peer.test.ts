import { expect } from 'chai'
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import { PeerCore } from '../../../lib/core/peer.ts'
import { protocolOptions } from '../../../lib/core/protocol-options.ts'
import { Replica } from '../../../lib/core/replica.ts'
import type { ClientId, LinkId, OperationNumber, PeerId } from '../../../lib/model/ids.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { OPEN_ACL_UNSAFE, TRUSTED } from '../../../lib/model/tree/acl.ts'
import { EMPTY_DIGEST } from '../../../lib/model/tree/digest.ts'
import type { ReplicaImage } from '../../../lib/model/tree/replica-image.ts'
import { ZERO, type Zxid, zxid } from '../../../lib/model/zxid.ts'
import { access } from '../../support/access.ts'
import { logOf } from './zab/zab-world.ts'

const [first, second] = [1 as PeerId, 2 as PeerId]
const now = { monotonic: 1000, wall: 1_700_000_000_000 }
const op = (number: number): OperationNumber => number as OperationNumber

const options = { ...protocolOptions(), readOnlyModeEnabled: true }

const nothing: ReplicaImage = { zxid: ZERO, time: 0, digest: EMPTY_DIGEST, nodes: [], sessions: [] }

/** A peer that has a log of epoch 1 after the checkpoint. */
function peer(
  voters: readonly PeerId[],
  image = nothing,
  suffix: readonly Proposal[] = [],
  committed?: Zxid,
): { step(input: Input, at?: number): Effect[]; core: PeerCore } {
  const members = voters.map(id => ({ id, address: `memory://${id}`, role: 'participant' as const }))
  const random = { uint32: () => 1, bytes: (length: number) => new Uint8Array(length) }
  const last = suffix.length
  const epoch = last === 0 ? 0 : 1
  const recovered = {
    epochs: { accepted: epoch, current: epoch },
    image,
    suffix,
    committed,
    history: { base: image.zxid, ranges: last === 0 ? [] : [{ epoch, first: 1, last }] },
  }
  const core = new PeerCore(
    { peer: first, config: { version: ZERO, members }, options, random, access, recovered },
    now,
  )
  const step = (input: Input, at = now.monotonic): Effect[] =>
    core.step(input, { ...now, monotonic: at }).filter(each => each.kind !== 'wakeAt' && each.kind !== 'report')
  return { step, core }
}

describe('peer', () => {
  it('alone, elects itself and serves when its epoch is durable', () => {
    const { step, core } = peer([first])
    expect(step({ kind: 'tick' }).filter(each => each.kind !== 'statusChanged')).to.deep.equal([
      { kind: 'saveEpochs', op: 1, epochs: { accepted: 1, current: 0 } },
    ])
    expect(step({ kind: 'epochsSaved', op: op(1) }).filter(each => each.kind === 'saveEpochs')).to.deep.equal([
      { kind: 'saveEpochs', op: 2, epochs: { accepted: 1, current: 1, electorates: [[{ id: 1, weight: 1 }]] } },
    ])
    expect(core.status.serving).to.equal(false)
    step({ kind: 'epochsSaved', op: op(2) })
    expect(core.status).to.deep.include({ role: 'leading', phase: 'broadcast', epoch: 1, serving: true })
  })

  it('emits no effects after it has stopped', () => {
    const { step } = peer([first])
    step({ kind: 'tick' })
    const effects = step({ kind: 'storageFailed', code: 'STORAGE_FAILED', reason: 'the disk is full' })
    expect(effects).to.deep.equal([{ kind: 'stop', error: { code: 'STORAGE_FAILED', message: 'the disk is full' } }])
    expect(step({ kind: 'epochsSaved', op: op(1) })).to.deep.equal([])
  })

  it('R3: a leader closes only when everything it has proposed is committed and its follower has it', () => {
    const { step, core } = peer([first, second])
    const link = 7 as LinkId
    const hear = (message: Extract<Input, { kind: 'message' }>['message']): Effect[] =>
      step({ kind: 'message', link, message })
    step({ kind: 'tick' })
    step({ kind: 'linked', peer: second, link })
    const vote = { kind: 'notification', role: 'looking', leader: first, round: 1, zxid: ZERO, epoch: 0 } as const
    hear({ ...vote, unsynced: true, empty: true })
    step({ kind: 'epochsSaved', op: op(1) })
    expect(core.status.role, 'the other has not saved that it was there').to.equal('looking')
    hear({ ...vote, empty: true })
    hear({ kind: 'learnerInfo', role: 'participant', acceptedEpoch: 0 })
    step({ kind: 'epochsSaved', op: op(2) })
    hear({ kind: 'ackEpoch', currentEpoch: 0, lastZxid: ZERO, counted: true })
    hear({ kind: 'pong', number: 2, touched: [] })
    step({ kind: 'epochsSaved', op: op(3) })
    hear({ kind: 'ackNewLeader', epoch: 1 })
    expect(core.status).to.deep.include({ role: 'leading', serving: true })

    const attachment = { timeoutMs: 9000, resume: undefined, lastZxidSeen: ZERO, identities: TRUSTED, embedded: true }
    const proposed = step({ kind: 'clientAttached', client: 1 as ClientId, attachment })
    expect(proposed.map(each => each.kind)).to.deep.equal(['append', 'send'])
    expect(step({ kind: 'close' })).to.deep.equal([])
    expect(step({ kind: 'logged', op: op(4), zxid: zxid(1, 1) })).to.deep.equal([
      { kind: 'send', link, message: { kind: 'leaderAck', zxid: zxid(1, 1), committed: ZERO } },
    ])
    const last = hear({ kind: 'ack', zxid: zxid(1, 1) })
    expect(last.map(each => each.kind)).to.deep.equal(['attached', 'stop'])
    expect(last[1]).to.deep.equal({ kind: 'stop', error: undefined })
  })

  it('D9: does not start from a tree of which a znode below /zookeeper/ is missing, if its checkpoint counted those', () => {
    const replica = Replica.empty()
    const quota = '/zookeeper/quota/a'
    replica.tree.create(quota, { data: null, acl: OPEN_ACL_UNSAFE, owner: undefined }, 1, zxid(1, 1), 5)
    replica.applied(zxid(1, 1), 5)
    const image = replica.image()
    const without = [...image.nodes].filter(([path]) => path !== quota)
    expect(peer([first], image).core.replica.digest).to.deep.equal(image.digest)
    expect(() => peer([first], { ...image, nodes: without }))
      .to.throw()
      .with.property('code', 'DATA_CORRUPT')
    const { high, low } = image.digest
    const ofEarlier = { ...image, digest: { high, low } }
    expect(peer([first], ofEarlier).core.replica.digest).to.deep.equal(image.digest)
  })

  describe('that starts without a leader', () => {
    const { applyAtOnce, readOnlyAfterMs, tickMs } = protocolOptions()

    it('D11: applies its log up to the commit point in batches, and only then serves read-only clients', () => {
      const committed = zxid(1, applyAtOnce + 5)
      const { step, core } = peer([first, second], nothing, logOf(1, applyAtOnce + 9), committed)
      const late = now.monotonic + Math.max(readOnlyAfterMs, tickMs)
      step({ kind: 'tick' }, late)
      expect(core.status).to.deep.include({ applied: zxid(1, applyAtOnce), replaying: true, readOnly: false })
      step({ kind: 'tick' }, late + 1)
      expect(core.status).to.deep.include({ role: 'looking', applied: committed, replaying: false, readOnly: true })
    })

    it('D11: ignores a commit point that is not an entry of its log', () => {
      for (const committed of [zxid(1, 6), zxid(2, 1)]) {
        const { step, core } = peer([first, second], nothing, logOf(1, 5), committed)
        step({ kind: 'tick' })
        expect(core.status).to.deep.include({ committed: ZERO, applied: ZERO, replaying: false })
      }
    })
  })

  describe('that has a long log to apply before it can serve', () => {
    const { applyAtOnce } = protocolOptions()
    const log = logOf(1, 2 * applyAtOnce + 1)
    const last = zxid(1, log.length)

    it('L4: applies it in batches, and then leads', () => {
      const { step, core } = peer([first], nothing, log)
      step({ kind: 'tick' })
      step({ kind: 'epochsSaved', op: op(1) })
      step({ kind: 'epochsSaved', op: op(2) })
      expect(core.status).to.deep.include({ committed: last, applied: zxid(1, applyAtOnce), serving: false })
      step({ kind: 'tick' }, now.monotonic + 1)
      expect(core.status).to.deep.include({
        applied: zxid(1, 2 * applyAtOnce),
        serving: false,
        phase: 'broadcast',
      })
      step({ kind: 'tick' }, now.monotonic + 2)
      expect(core.status).to.deep.include({ applied: last, serving: true, phase: 'broadcast' })
    })

    it('L4: requests a wake-up for the next batch', () => {
      const { core } = peer([first], nothing, log)
      const wakes = (input: Input): number[] =>
        core.step(input, now).flatMap(each => (each.kind === 'wakeAt' ? [each.at] : []))
      wakes({ kind: 'tick' })
      wakes({ kind: 'epochsSaved', op: op(1) })
      expect(wakes({ kind: 'epochsSaved', op: op(2) })).to.deep.equal([now.monotonic + 1])
      // Inputs in the meantime must not postpone the wake-up.
      const said = { kind: 'storageSpace', low: false } as const
      for (const late of [0.5, 1, 1.5, 2])
        for (const each of core.step(said, { ...now, monotonic: now.monotonic + late }))
          if (each.kind === 'wakeAt') expect(each.at).to.equal(now.monotonic + 1)
    })

    it('L4, C3: answers its leader and logs new proposals meanwhile, and serves once it has caught up', () => {
      const { step, core } = peer([first, second], nothing, log)
      const link = 7 as LinkId
      const hear = (message: Extract<Input, { kind: 'message' }>['message'], at?: number): Effect[] =>
        step({ kind: 'message', link, message }, at).filter(each => each.kind !== 'statusChanged')
      const answer = (effects: Effect[]): unknown[] =>
        effects.map(each => (each.kind === 'send' ? each.message.kind : each.kind))
      step({ kind: 'tick' })
      step({ kind: 'linked', peer: second, link })
      hear({ kind: 'notification', role: 'looking', leader: second, zxid: last, epoch: 1, round: 1 })
      hear({ kind: 'leaderInfo', epoch: 2 })
      expect(answer(step({ kind: 'epochsSaved', op: op(1) }))).to.include('ackEpoch')
      hear({ kind: 'diff', after: last })
      hear({ kind: 'newLeader', epoch: 2, zxid: last })
      expect(answer(step({ kind: 'epochsSaved', op: op(2) }))).to.include('ackNewLeader')
      // New peers find the leader through what its followers say.
      const says = { role: 'following', leader: second, epoch: 2 }
      const reported = hear({ kind: 'upToDate', committed: last })
      expect(reported[0]).to.have.property('message').that.deep.includes(says)
      expect(core.status).to.deep.include({ role: 'following', applied: zxid(1, applyAtOnce), serving: false })

      expect(answer(hear({ kind: 'ping', number: 1, heard: 0 }))).to.deep.equal(['pong'])
      // More proposals than it applies meanwhile, so it would never catch up.
      const newer = logOf(2, 3 * applyAtOnce).map(each => (each.previous === ZERO ? { ...each, previous: last } : each))
      for (const proposal of newer) hear({ kind: 'proposal', proposal })
      const newest = newer.at(-1)!.zxid
      expect(answer(step({ kind: 'logged', op: op(2 + newer.length), zxid: newest }))).to.deep.equal(['ack'])
      expect(hear({ kind: 'commit', zxid: newest })).to.deep.equal([])
      expect(core.status).to.deep.include({ applied: zxid(1, applyAtOnce), serving: false })

      step({ kind: 'tick' }, now.monotonic + 1)
      expect(core.status.serving).to.equal(false)
      step({ kind: 'tick' }, now.monotonic + 2)
      expect(core.status).to.deep.include({ applied: newest, serving: true })
    })
  })

  it('ignores messages on a link that it has closed', () => {
    const { step } = peer([first, second])
    step({ kind: 'tick' })
    step({ kind: 'linked', peer: second, link: 7 as LinkId })
    step({ kind: 'linked', peer: second, link: 8 as LinkId })
    const message = { kind: 'notification', role: 'looking', leader: second, zxid: ZERO, epoch: 0, round: 5 } as const
    expect(step({ kind: 'message', link: 7 as LinkId, message })).to.deep.equal([])
    expect(step({ kind: 'message', link: 8 as LinkId, message })).to.not.deep.equal([])
  })
})
