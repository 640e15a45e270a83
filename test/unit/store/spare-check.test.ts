import { expect } from 'chai'
import { checkConditionalWrites } from '../../../lib/store/conditional-writes.ts'
import { MemoryStore } from '../../../lib/store/index.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { intercepted, signal } from './stores.ts'

describe('the check of a store whose object "check" is broken', () => {
  it('passes on a spare object at the fourth attempt', async () => {
    const store = intercepted(new MemoryStore().open(), (call, _, name) =>
      name === 'check' ? Promise.reject(new Error('EIO')) : call(),
    )
    const codes: unknown[] = []
    while (codes.length < 4)
      codes.push(await checkConditionalWrites(store, { clock: new VirtualClock(), signal }).catch(error => error.code))
    expect(codes).to.deep.equal(['STORE_FAILED', 'STORE_FAILED', 'STORE_FAILED', undefined])
  })
})
