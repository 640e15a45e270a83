import { expect } from 'chai'
import { MemberLists } from '../../../lib/core/quorum/member-lists.ts'
import { tieBreakClaim, tieBreakList } from '../../../lib/core/tie-break.ts'
import type { EpochKeeper } from '../../../lib/core/zab/epochs.ts'
import type { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'

const voters = (ids: string): Member[] =>
  [...ids].map(id => ({ id: Number(id) as PeerId, address: `memory://${id}`, role: 'participant' }))

/** Peer 1 with these lists, of which the first is applied. `12>123` is a joint configuration. */
function peerWith(...texts: string[]) {
  const [applied, ...lists] = texts.map((text, index): DynamicConfig => {
    const [members, former] = text.split('>').reverse().map(voters)
    return { version: zxid(3, index + 1), members: members!, ...(former && { former }) }
  })
  const members = new MemberLists({ version: ZERO, members: [] }, { applied: () => applied, unapplied: () => lists })
  return { self: 1 as PeerId, members, log: { lists, last: zxid(3, 9) } as unknown as ZabLog }
}

describe('a claim for a tie-break', () => {
  it('names the applied and the last list of one of two voters', () => {
    expect(tieBreakClaim(peerWith('12', '12'))).to.deep.equal({ applied: zxid(3, 1), logged: zxid(3, 2) })
  })

  for (const [lists, mayClaim, why] of [
    [['1'], false, 'it needs no other voter'],
    [['123'], false, 'the others are a quorum'],
    [['23'], false, 'it has no vote'],
    [['12', '12>123'], false, 'the change may have ended, and the others are then a quorum'],
    [['12', '12>2'], false, 'the other voter may be alone by now'],
    [['2', '2>12'], false, 'the other voter may drop the change, and go on alone'],
    [['123', '123>12'], false, 'the former voters may drop the change'],
    [['2>12'], true, 'the change that gave it a vote is committed'],
    [['12', '12>13'], true, 'it is in every quorum before and after the change'],
    [['1', '1>12'], true, 'the voter that it has promoted is gone'],
  ] as const)
    it(`${mayClaim ? 'exists' : 'does not exist'} with ${lists.join(', ')}: ${why}`, () => {
      expect(tieBreakClaim(peerWith(...lists)) !== undefined).to.equal(mayClaim)
    })

  it('gives the winner a list without other voters, after every epoch that it has promised', () => {
    expect(tieBreakList(peerWith('12', '12>13'), { accepted: 5 } as EpochKeeper)).to.deep.equal({
      version: zxid(6, 1),
      members: [...voters('1'), { ...voters('3')[0], role: 'observer', standby: true }],
    })
  })
})
