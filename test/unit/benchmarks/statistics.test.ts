import { expect } from 'chai'
import {
  distribution,
  median,
  mergeDistributions,
  QUANTILES,
  quantile,
  ratioInterval,
} from '../../../benchmarks/statistics.ts'

describe('statistics of the benchmarks', () => {
  it('take the middle value, or the mean of the middle two', () => {
    expect(median([30, 1, 200])).to.equal(30)
    expect(median([10, 1, 200, 20])).to.equal(15)
    expect(median([7])).to.equal(7)
  })

  it('order numbers by value, not as text', () => {
    expect(quantile([100, 9, 20], 0)).to.be.closeTo(9, 0.01)
    expect(quantile([100, 9, 20], 1)).to.be.closeTo(100, 0.1)
  })

  it('keep a latency at each quantile', () => {
    const values = Array.from({ length: 1000 }, (_, at) => 1000 - at)
    expect(distribution(values).map(Math.floor)).to.deep.equal([0, 100, 250, 500, 750, 900, 950, 990, 999, 1000])
    expect(QUANTILES).to.have.length(10)
  })

  it('merge rounds quantile by quantile', () => {
    const round = (value: number) => QUANTILES.map(q => value + q)
    expect(mergeDistributions([round(30), round(10), round(20)])).to.deep.equal(round(20))
  })

  it('do not invent a value where there is none', () => {
    expect(quantile([], 0.5)).to.be.NaN
    expect(median([])).to.be.NaN
  })

  it('give an interval of ratios that narrows when the pairs agree', () => {
    const near = ratioInterval([1.1, 1.11, 1.09, 1.1, 1.1])
    const far = ratioInterval([0.8, 1.5, 1, 1.2, 1.1])
    expect(near.low).to.be.within(1.08, 1.1)
    expect(near.high).to.be.within(1.1, 1.12)
    expect(far.low).to.be.below(1)
    expect(far.high).to.be.above(1.3)
  })
})
