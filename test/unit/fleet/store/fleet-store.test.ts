import { expect } from 'chai'
import { causeOfFailure } from '../../../../lib/fleet/store/fleet-store.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'

describe('the next step after a failed call to the store', () => {
  for (const [error, step] of [
    ['STORE_SECRET_WRONG', /^Give all instances the same secret/],
    ['DATA_TOO_NEW', /^Upgrade vivarium/],
  ] as const)
    it(`is no other store after ${error}`, () => {
      const { code, next } = causeOfFailure(new ZooKeeperError(error, 'the record cannot be read'))
      expect(code).to.equal('store-conflict')
      expect(next).to.match(step)
    })
})
