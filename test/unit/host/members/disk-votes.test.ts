import { expect } from 'chai'
import { decide } from '../../../../lib/host/members/decide.ts'
import { UploadBeforeChange } from '../../../../lib/host/members/disk-votes.ts'
import type { Situation } from '../../../../lib/host/members/voter-safety.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { type Sketch, situationOf, standby, voter } from './situations.ts'

const permanent = { stay: 'permanent' } as const
const temporary = { stay: 'temporary' } as const
const inMemory = { ...temporary, volatile: true } as const

describe('A47: the votes of permanent members, with a store', () => {
  function change(members: readonly Sketch[], more: Partial<Situation> = {}) {
    const store = { canPromote: true, breaksTies: true }
    return decide({ ...situationOf(3, members), store, takesTree: true, ...more }).step?.reason.split(':')[0]
  }
  const oneIsGone = [voter('up', permanent), voter('gone', permanent), voter('up', temporary)]

  it('move to memory only if all members have the store, and it takes the tree', () => {
    const members = [...oneIsGone, standby('up', inMemory)]
    expect(change(members)).to.equal('promotes member 4 and removes member 2')
    expect(change(members, { store: { canPromote: true, breaksTies: false } })).to.equal(undefined)
    expect(change(members, { takesTree: false })).to.equal(undefined)
  })

  it('stay a quorum beside temporary disks, and beside another service in memory', () => {
    expect(change([...oneIsGone, standby('up', temporary)])).to.equal(undefined)
    expect(change([...oneIsGone, standby('up', { ...inMemory, service: 'another' })])).to.equal(undefined)
  })

  it('do not go on from memory to temporary disks while those members may return', () => {
    const voters = [voter('up', permanent), voter('up', temporary), voter('up', inMemory)]
    expect(change([...voters, standby('up', temporary), standby('down', permanent)])).to.equal(undefined)
    expect(change([...voters, standby('up', temporary)])).to.equal('promotes member 4 and demotes member 3')
  })
})

describe('A48: the last disk', () => {
  it('keeps its vote until an upload has ended, unless the store fails', () => {
    const { list } = situationOf(3, [voter(), voter('up', inMemory)])
    const mayLeave = (lacksTree: string | undefined) => {
      const store = { lacksTree, whenStored: () => new Promise<boolean>(() => {}) }
      return new UploadBeforeChange(store, { now: () => 0 }, () => {}).allows(
        { leave: [1 as PeerId] },
        list,
        zxid(1, 1),
      )
    }
    expect([mayLeave(undefined), mayLeave('the store is down')]).to.eql([false, true])
  })
})
