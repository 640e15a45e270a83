import { expect } from 'chai'
import { lastingSteps } from '../../../lib/core/lasting-changes.ts'
import { DataTree } from '../../../lib/core/tree/data-tree.ts'
import type { SessionId } from '../../../lib/model/ids.ts'
import type { CreateTxn } from '../../../lib/model/messages/txn.ts'
import { OPEN_ACL_UNSAFE } from '../../../lib/model/tree/acl.ts'
import { CONTAINER_SENTINEL } from '../../../lib/model/tree/znode.ts'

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
