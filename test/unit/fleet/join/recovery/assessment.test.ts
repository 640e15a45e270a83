/** Which copy a recovery takes, when there is none to make, and what its token and its list name. */
import { expect } from 'chai'
import { assess, type Survivor, tokenOf } from '../../../../../lib/fleet/join/recovery/assessment.ts'
import type { Copy } from '../../../../../lib/host/contracts/loss.ts'
import type { PeerId } from '../../../../../lib/model/ids.ts'
import { isRecoveryId, succeeds, successorOf } from '../../../../../lib/model/members/lineage.ts'
import type { DynamicConfig } from '../../../../../lib/model/members/member-list.ts'
import { zxid } from '../../../../../lib/model/zxid.ts'

const incarnationOf = (id: number) => String(id).repeat(32)

function listOf(...voters: readonly number[]): DynamicConfig {
  const members = [1, 2, 3, 4, 5].map(id => ({
    id: id as PeerId,
    address: `memory://${id}`,
    incarnation: incarnationOf(id),
    role: voters.includes(id) ? ('participant' as const) : ('observer' as const),
  }))
  return { version: zxid(1, 1), members, founding: 'first' }
}

function member(id: number, own: Partial<Copy> = {}): Survivor {
  const place = { incarnation: incarnationOf(id), address: `memory://${id}` }
  const copy: Copy = { ...place, role: 'looking', faulty: false, epoch: 2, zxid: zxid(2, 5), time: 0, unused: false }
  return { kind: 'member', id: id as PeerId, list: listOf(1, 2, 3), serving: false, copy: { ...copy, ...own } }
}

function outcomeOf(...members: Parameters<typeof assess>[0]): string {
  const assessment = assess(members, 'shop')
  return typeof assessment === 'string' ? assessment : `${assessment.loss.address} without ${assessment.loss.missing}`
}

describe('the assessment of a loss', () => {
  it('takes the later epoch, then the longer log, then the lower id', () => {
    const longer = member(4, { zxid: zxid(2, 9) })
    expect(outcomeOf(member(1), longer, member(5, { epoch: 3 }))).to.equal('memory://5 without 2,3')
    expect(outcomeOf(member(1), longer)).to.equal('memory://4 without 2,3')
    expect(outcomeOf(member(4), member(1))).to.equal('memory://1 without 2,3')
  })

  it('finds none while a quorum serves, elects or could be formed', () => {
    expect(outcomeOf(member(1), { ...member(4), serving: true })).to.include('member 4 serves')
    expect(outcomeOf(member(1), member(4, { role: 'following' }))).to.equal('member 4 has a leader')
    expect(outcomeOf(member(1), member(3))).to.equal('a quorum can be formed from members 1, 3')
  })

  it('counts no voter that is empty, damaged or another directory', () => {
    for (const own of [{ epoch: 0 }, { faulty: true }, { incarnation: incarnationOf(9) }])
      expect(outcomeOf(member(1), member(2, own))).to.equal('memory://1 without 2,3')
    expect(outcomeOf(member(1, { faulty: true }))).to.include('no member that answers has a sound copy')
  })

  it('needs a quorum of both lists of a joint configuration in the best log', () => {
    const logged = { ...listOf(1, 4, 5), former: listOf(1, 2, 3).members }
    expect(outcomeOf(member(1, { logged }), member(2))).to.equal('memory://1 without 3,4,5')
  })

  it('does not pass over a member that reports no copy', () => {
    expect(outcomeOf(member(1), { ...member(4), copy: undefined })).to.include('member 4 may have the best copy')
  })

  it('gives another token to another ensemble, directory, epoch or zxid', () => {
    const recovered = { ...member(1), list: { ...listOf(1), founding: 'second' } }
    const tokens = [member(1), recovered, member(2), member(1, { epoch: 3 }), member(1, { zxid: zxid(2, 6) })].map(
      tokenOf,
    )
    expect(new Set(tokens.filter(isRecoveryId)).size).to.equal(5)
  })
})

describe('the bootstrap id of a recovered ensemble', () => {
  it('succeeds its last six predecessors and the first one, and fits into a join request', () => {
    const lists = [{ founding: '9f86d081884c7d65' }]
    for (let count = 1; count <= 9; count++)
      lists.unshift({ founding: successorOf(lists[0]!.founding, `0x7fffffffffffffff-${`${count}`.repeat(12)}`) })
    expect(lists.map(each => Number(succeeds(lists[0]!, each))).join('')).to.equal('0111111001')
    expect(succeeds(lists[1]!, lists[0]!)).to.equal(false)
    expect(lists[0]!.founding.length).to.be.at.most(255)
  })
})
