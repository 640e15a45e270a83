import { expect } from 'chai'
import {
  describeListChange,
  isQuorumInEach,
  jointQuorum,
  tooManyAdded,
  waitsForFormer,
} from '../../../../lib/core/quorum/list-change.ts'
import { majority } from '../../../../lib/core/quorum/quorum.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { VoterSet } from '../../../../lib/model/members/ensemble-config.ts'

const ids = (...of: number[]) => of as PeerId[]
const voterSet = (...of: number[]): VoterSet => ids(...of).map(id => ({ id, weight: 1 }))
const five = voterSet(1, 2, 3, 4, 5)

describe('a changed member list', () => {
  it('Z32: needs a quorum of the former voters and of the present ones', () => {
    const quorum = jointQuorum(majority(ids(3, 4, 5)), () => [five])
    expect(quorum.isQuorum(ids(4, 5))).to.equal(false)
    expect(quorum.isQuorum(ids(1, 2, 3))).to.equal(false)
    expect(quorum.isQuorum(ids(3, 4, 5))).to.equal(true)
  })

  it('Z32: needs the new quorum alone once it is in effect', () => {
    let former = [five]
    const quorum = jointQuorum(majority(ids(3, 4, 5)), () => former)
    former = []
    expect(quorum.isQuorum(ids(4, 5))).to.equal(true)
  })

  it('blames the new voters only if they block the election, and not for a former voter with an empty disk', () => {
    const quorum = majority(ids(1, 2, 3, 4, 5))
    expect(tooManyAdded([voterSet(1, 2)], quorum, ids(3, 4, 5))?.added).to.deep.equal([3, 4, 5])
    expect(tooManyAdded([voterSet(1, 2)], quorum, ids(4, 5))).to.equal(undefined)
    expect(tooManyAdded([voterSet(1, 2, 3)], quorum, ids(3, 4, 5))).to.equal(undefined)
  })

  it('iterates the ids once, and counts no voter twice', () => {
    const once = (function* () {
      yield* ids(1, 1, 2)
    })()
    expect(isQuorumInEach([voterSet(1, 2), voterSet(1, 2, 3, 4, 5)], once)).to.equal(false)
  })

  it('counts the weights that the former voters had', () => {
    const heavy: VoterSet = [{ id: 1 as PeerId, weight: 3 }, ...voterSet(2, 3)]
    expect(isQuorumInEach([heavy], ids(1))).to.equal(true)
    expect(isQuorumInEach([heavy], ids(2, 3))).to.equal(false)
  })

  it('names the voters that it waits for', () => {
    const voters = new Set(ids(3, 4, 5))
    const wait = waitsForFormer([five], voters, new Set(ids(4, 5)))
    expect(wait).to.deep.equal({ former: ids(1, 2, 3, 4, 5), missing: ids(3), possible: true })
    expect(describeListChange(voters, wait!)).to.equal(
      'the voters were 1, 2, 3, 4, 5 and are now 3, 4, 5: the new list takes effect with a majority of the former ' +
        'voters, and waits for voter 3',
    )
    expect(waitsForFormer([five], voters, voters)).to.equal(undefined)
  })

  it('says what to do when it can never take effect', () => {
    const voters = new Set(ids(4, 5))
    const wait = waitsForFormer([five], voters, voters)
    expect(wait).to.deep.equal({ former: ids(1, 2, 3, 4, 5), missing: [], possible: false })
    expect(describeListChange(voters, wait!)).to.include('leaves no majority of the former ones')
  })
})
