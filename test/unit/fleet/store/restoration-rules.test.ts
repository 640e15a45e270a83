import { expect } from 'chai'
import { type RestorationFacts, restorationStep } from '../../../../lib/fleet/store/restoration-rules.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import type { StoredBackup } from '../../../../lib/store/backup-reader.ts'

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

describe('an instance that finds a part of the objects', () => {
  const base = { hasMove: false, hasData: false, mayBegin: true, recover: undefined, emptyMs: 1e9 }
  const backup = { zxid: ZERO } as StoredBackup
  const recordWith = (fields: object) => ({ version: '1', record: { list: { members: [] }, ...fields } as never })
  const steps = (isDeserted: boolean) =>
    [
      { found: {}, backup },
      { found: recordWith({ hasBackup: true }), backup: undefined },
      { found: recordWith({ retired: true }), backup },
      { found: { version: 'damaged' }, backup },
    ]
      .map(facts => restorationStep({ ...base, ...facts, isDeserted }))
      .map(step => (typeof step === 'string' ? step : step.code))

  it('waits for a member or an operator', () =>
    expect(steps(false)).to.eql(['store-damaged', 'store-damaged', 'store-conflict', 'store-damaged']))

  it('goes on from them in a default folder that no member uses, unless one is damaged', () =>
    expect(steps(true)).to.eql(['begin', 'replace', 'replace', 'store-damaged']))
})
