import { expect } from 'chai'
import { Replica } from '../../../lib/core/replica.ts'
import { StateMachine } from '../../../lib/core/state-machine.ts'
import type { PeerId, SessionId } from '../../../lib/model/ids.ts'
import type { EnsembleConfig } from '../../../lib/model/members/ensemble-config.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { OPEN_ACL_UNSAFE } from '../../../lib/model/tree/acl.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'

const config: EnsembleConfig = {
  version: ZERO,
  members: [{ id: 1 as PeerId, address: 'memory://1', role: 'participant' }],
}

function created(counter: number): Proposal {
  const txn = {
    ...({ kind: 'create', path: `/n${counter}`, data: null, acl: OPEN_ACL_UNSAFE, owner: undefined } as const),
    parentCversion: counter,
  }
  const session = '0100000000000001' as SessionId
  return { zxid: zxid(1, counter), previous: zxid(1, counter - 1), session, cxid: counter, time: 0, txn }
}

describe('state machine', () => {
  const begin = () => new StateMachine(Replica.empty().image(), config, 4, 0)

  it('Z31: applies txns, and records its digest at the zxids where peers compare', () => {
    const state = begin()
    for (let counter = 1; counter <= 9; counter++) state.apply(created(counter), 0)
    expect(state.replica.zxid).to.deep.equal(zxid(1, 9))
    expect(state.checksums.all.map(each => each.zxid.counter)).to.deep.equal([1, 4, 8])
  })

  it('is replaced by a snapshot, with the same digest and no recorded ones', () => {
    const [state, other] = [begin(), begin()]
    state.apply(created(1), 0)
    for (let counter = 1; counter <= 3; counter++) other.apply(created(counter), 0)
    expect(state.replace(other.replica.image(), 0)).to.equal(true)
    expect(state.replica.digest).to.deep.equal(other.replica.digest)
    expect(state.checksums.all).to.deep.equal([])
    expect(state.replica.tree.has('/zookeeper/config')).to.equal(true)
  })

  it('shows a configuration without a version, and none at all when it stands alone', () => {
    const [self] = config.members
    const both = { ...config, members: [self!, { ...self!, id: 2 as PeerId }] }
    const stats = [config, both].map(each =>
      new StateMachine(Replica.empty().image(), each, 4, 0).replica.tree.stat('/zookeeper/config'),
    )
    expect(stats.map(stat => [stat?.version, stat?.dataLength === 0])).to.deep.equal([
      [0, true],
      [-1, false],
    ])
  })

  it('D9: refuses an image that does not match its digest, and stays unchanged', () => {
    const state = begin()
    state.apply(created(1), 0)
    const image = state.replica.image()
    const nodes = new Map(image.nodes)
    nodes.delete('/n1')
    const { replica } = state
    expect(state.replace({ ...image, nodes }, 0)).to.equal(false)
    expect(state.replica).to.equal(replica)
    expect(() => new StateMachine({ ...image, nodes }, config, 4, 0))
      .to.throw()
      .with.property('code', 'DATA_CORRUPT')
  })
})
