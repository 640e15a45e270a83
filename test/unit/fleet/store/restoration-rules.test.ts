import { expect } from 'chai'
import { type RestorationFacts, restorationStep } from '../../../../lib/fleet/store/restoration-rules.js'

describe('an instance that finds the store empty', () => {
  const empty = { found: {}, backup: undefined, hasMove: false, hasData: false, mayBegin: true, recover: undefined }
  const step = (facts: Partial<RestorationFacts>) => {
    const result = restorationStep({ ...empty, emptyMs: Number.POSITIVE_INFINITY, ...facts })
    return typeof result === 'string' ? result : result.code
  }

  it('begins at once if no other host can use the store', () => expect(step({})).to.equal('begin'))

  it('gives a fleet on another host the time to write its record again', () =>
    expect([0, 2999, 3000].map(sharedEmptyMs => step({ sharedEmptyMs }))).to.eql(['joining', 'joining', 'begin']))

  it('waits without a limit for a member on its own host, also if it has seeds', () => {
    for (const mayBegin of [true, false])
      expect(step({ hasFleetHere: true, sharedEmptyMs: 1e9, mayBegin })).to.equal('store-waits')
  })
})
