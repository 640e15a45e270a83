import { expect } from 'chai'
import { bareMiB, memoryMiB, peaksDuring } from '../../../benchmarks/machine.ts'

describe('the memory of a process in a benchmark', function () {
  this.timeout(60_000)

  it('has an anonymous part, which leaves out the pages of Node.js itself', () => {
    const { resident, anonymous } = bareMiB()
    expect(anonymous).to.be.within(1, resident - 10)
  })

  it('has peaks that include what the work has allocated', async () => {
    const kept: Buffer[] = []
    let atEnd = 0
    const peaks = await peaksDuring([process.pid], async () => {
      await Promise.resolve()
      kept.push(Buffer.alloc(200 * 2 ** 20, 1))
      atEnd = memoryMiB(process.pid).anonymous
    })
    const { resident, anonymous } = peaks.get(process.pid)!
    expect(anonymous).to.be.within(atEnd - 100, resident)
  })
})
