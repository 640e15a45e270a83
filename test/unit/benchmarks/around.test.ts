import { expect } from 'chai'
import { longestPause, perSecondAround } from '../../../benchmarks/questions/around.js'
import { sizesTo } from '../../../benchmarks/questions/ensemble/growth.js'
import { growthOf } from '../../../benchmarks/questions/ensemble/soak.js'

describe('what the benchmarks make of times and samples', () => {
  it('find the longest pause after an event, also before the first and behind the last', () => {
    expect(longestPause([5, 90, 130, 110, 400], 100, 200)).to.equal(70)
    expect(longestPause([150, 160], 100, 200)).to.equal(50)
    expect(longestPause([], 100, 200)).to.equal(100)
  })

  it('count by steps around an event', () => {
    const around = { beforeMs: 100, afterMs: 100, stepMs: 50 }
    expect(perSecondAround([899, 900, 949, 1000, 1099, 1100], 1000, around)).to.deep.equal([
      [-100, 40],
      [-50, 0],
      [0, 20],
      [50, 20],
    ])
  })

  it('distinguish a leak from growth during the warm-up', () => {
    const samples = (valueAt: (at: number) => number) =>
      Array.from({ length: 40 }, (_, at): [number, number] => [at, valueAt(at)])
    expect(
      growthOf(
        samples(at => Math.min(at, 10)),
        'MiB',
      ).rounds,
    ).to.deep.equal([0])
    expect(
      growthOf(
        samples(at => at),
        'MiB',
      ).rounds,
    ).to.deep.equal([20])
  })

  it('grow a tree by factors of ten, up to the requested size', () => {
    expect(sizesTo(1_000_000)).to.deep.equal([1000, 10_000, 100_000, 1_000_000])
    expect(sizesTo(5000)).to.deep.equal([1000, 5000])
    expect(sizesTo(1000)).to.deep.equal([1000])
  })
})
