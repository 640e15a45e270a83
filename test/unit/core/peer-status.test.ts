import { expect } from 'chai'
import { type PeerStatus, sameStatus } from '../../../lib/core/peer-status.ts'
import { lookingStatus, otherStatus } from './peer-statuses.ts'

/** These fields are read on request. A change of these alone is not reported. */
const asked: readonly string[] = [
  'peer',
  'isIneligible',
  'handoverCause',
  'logged',
  'committed',
  'applied',
  'commitPoint',
  'replaying',
] satisfies (keyof PeerStatus)[]

describe('the status of a peer', () => {
  for (const [name, value] of Object.entries(otherStatus)) {
    const isReported = !asked.includes(name)
    it(`is ${isReported ? 'reported' : 'not reported'} when only ${name} changes`, () => {
      expect(sameStatus(lookingStatus, { ...lookingStatus, [name]: value })).to.equal(!isReported)
    })
  }

  it('is not reported when the lists of voters are equal', () => {
    const damagedVoters = [...otherStatus.damagedVoters]
    expect(sameStatus(otherStatus, { ...otherStatus, damagedVoters })).to.equal(true)
  })
})
