import { expect } from 'chai'
import { type Lease, Lock } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

const wrappers: Record<string, (lease: Lease) => { signal: AbortSignal }> = {
  'a spread': lease => ({ ...lease }),
  'Object.create': lease => Object.create(lease),
  'a Proxy': lease => new Proxy(lease, {}),
  'its property descriptors': lease => Object.defineProperties({}, Object.getOwnPropertyDescriptors(lease)) as Lease,
}

describe('the signal of a lease', () => {
  for (const [name, wrap] of Object.entries(wrappers))
    it(`can be read and replaced through ${name}`, async () => {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      const lease = await new Lock(await ensemble.client(1), '/lock').acquire()
      const wrapped = wrap(lease)
      expect(wrapped.signal).to.equal(lease.signal)
      const other = AbortSignal.abort()
      wrapped.signal = other
      expect({ ...wrapped }.signal).to.equal(other)
    })
})
