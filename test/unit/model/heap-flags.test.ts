import { totalmem } from 'node:os'
import { expect } from 'chai'
import { oldSpaceMiB } from '../../../lib/model/heap-flags.ts'
import { oldGenerationLimit } from '../../../lib/platform/memory-gauge.ts'
import { heapLimits } from '../../../lib/thread/node/spawn-worker.ts'

const GIB = 2 ** 30

describe('the flags of the heap', () => {
  it('give a percentage of the container or the machine precedence over a size, as Node.js does', () => {
    const flags = [
      '--max-old-space-size-percentage=12.5 --max-old-space-size=64',
      '--max_old_space_size_percentage 12.5',
    ]
    for (const each of flags)
      expect([GIB, 0, undefined, 2 ** 64].map(limit => oldSpaceMiB(each, limit, 8 * GIB))).to.eql([
        128, 1024, 1024, 1024,
      ])
    expect(['--max-old-space-size=1 --max-old-space-size=64', ''].map(each => oldSpaceMiB(each, 0, GIB))).to.eql([
      64,
      NaN,
    ])
  })

  it('set the limit of the warning, and the young generation of a small thread, by a percentage too', () => {
    expect(oldGenerationLimit(totalmem(), '--max-old-space-size-percentage=10', undefined)).to.be.at.most(
      totalmem() / 10,
    )
    const bySize = heapLimits(0, 8 * GIB, ['--max-old-space-size=81'])
    expect(heapLimits(0, 8 * GIB, ['--max-old-space-size-percentage=1'])).to.eql(bySize)
    expect(heapLimits(0, 8 * GIB, [])).not.to.eql(bySize)
  })
})
