import { expect } from 'chai'
import { pooledRaw } from '../../../../lib/client/streams/changes.ts'

describe('pooled bytes', () => {
  it('are copies that do not overlap', () => {
    const make = () => Array.from({ length: 600 }, (_, length) => new Uint8Array(length).fill(length))
    const sources = make()
    const copies = sources.map(pooledRaw().decode)
    for (const source of sources) source.fill(0)
    expect(copies).to.deep.equal(make())
  })
})
