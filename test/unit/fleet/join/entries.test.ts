/** The entry of a joining peer (J2). */
import { expect } from 'chai'
import { entryFor, isCurrent } from '../../../../lib/fleet/join/entries.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { joiningPeer } from './joining-peers.ts'

const member = (id: number): Member => ({ ...joiningPeer(id).self, id: id as PeerId, role: 'participant' })
const list = (ids: readonly number[], last = 1) => ({ version: ZERO, members: ids.map(member), lastId: last as PeerId })
const { self } = joiningPeer(999)

describe('the entry of a joining peer', () => {
  it('J2: has the next free id after the last one given', () => {
    expect(entryFor(list([1, 8], 7), self)).to.include({ id: 9 })
    expect(entryFor(list([1, 254], 253), self)).to.include({ id: 2 })
    expect(entryFor({ ...list([1]), former: [member(2)] }, self)).to.include({ id: 3 })
  })

  it('is refused when all ids are taken', () => {
    expect(entryFor(list(Array.from({ length: 254 }, (_, index) => index + 1)), self)).to.equal('full')
  })

  it('keeps role and weight, and drops the leaving flag', () => {
    const entry = { ...member(2), weight: 3 }
    const members = [{ ...entry, leaving: true }]
    expect(isCurrent(members[0], joiningPeer(2).self)).to.equal(false)
    expect(entryFor({ version: ZERO, members }, joiningPeer(2, { zone: 'b' }).self)).to.deep.equal({
      ...entry,
      zone: 'b',
    })
  })

  it('follows a service that is set, changed or unset', () => {
    for (const [before, after] of [
      [undefined, 'orders'],
      ['orders', 'billing'],
      ['orders', undefined],
    ]) {
      const members = [{ ...member(2), service: before }]
      const peer = { ...joiningPeer(2).self, ...(after && { service: after }) }
      expect(isCurrent(members[0], peer)).to.equal(false)
      expect((entryFor({ version: ZERO, members }, peer) as Member).service).to.equal(after)
    }
  })

  it('never replaces that of another directory', () => {
    expect(entryFor(list([1]), { ...self, id: 1 as PeerId })).to.equal('displaced')
  })
})
