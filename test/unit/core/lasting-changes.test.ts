import { expect } from 'chai'
import { lastingSteps } from '../../../lib/core/lasting-changes.js'
import { DataTree } from '../../../lib/core/tree/data-tree.js'
import type { SessionId } from '../../../lib/model/ids.js'
import type { CreateTxn } from '../../../lib/model/messages/txn.js'
import { OPEN_ACL_UNSAFE } from '../../../lib/model/tree/acl.js'
import { CONTAINER_SENTINEL } from '../../../lib/model/tree/znode.js'

const SESSION = '0100000000000001' as SessionId

function create(path: string, owner: CreateTxn['owner']): CreateTxn {
  return { kind: 'create', path, data: Uint8Array.of(1), acl: OPEN_ACL_UNSAFE, owner, parentCversion: 1 }
}

describe('lasting changes', () => {
  const container = create('/rooms', CONTAINER_SENTINEL)
  const beside = (lease: string) =>
    lastingSteps({ kind: 'multi', steps: [container, create(lease, SESSION)] }, new DataTree())

  it('A20: leaves out a container that is created with an ephemeral child', () => {
    expect(beside('/rooms/lease')).to.equal(undefined)
  })

  it('A20: keeps a container with data beside any other ephemeral znode', () => {
    expect(beside('/lease')).to.deep.equal([container])
  })
})
