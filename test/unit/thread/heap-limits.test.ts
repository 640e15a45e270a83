import { expect } from 'chai'
import { heapLimits } from '../../../lib/thread/node/spawn-worker.ts'

const GIB = 2 ** 30

describe("the young generation of a peer's thread", () => {
  it('keeps the size that V8 chooses for a small container or machine', () => {
    expect([heapLimits(GIB / 4, 64 * GIB, []), heapLimits(0, GIB, []), heapLimits(2 ** 64, GIB, [])]).to.eql([
      {},
      {},
      {},
    ])
  })

  it('D12: is small beside a small old generation', () => {
    const young = (...flags: string[]) => heapLimits(0, 64 * GIB, flags).maxYoungGenerationSizeMb
    expect(young('--max_old_space_size=64')).to.equal(6)
    expect(young('--max-old-space-size=64', '--max-old-space-size=512')).to.equal(24)
  })

  it('is limited on a large machine', () => {
    for (const containerBytes of [undefined, 0, 8 * GIB])
      expect(heapLimits(containerBytes, 64 * GIB, [])).to.eql({ maxYoungGenerationSizeMb: 24 })
  })
})
