import { expect } from 'chai'
import { perSecondAround } from '../../../benchmarks/questions/around.ts'

describe('what the benchmarks make of times', () => {
  it('count by steps around an event', () => {
    const around = { beforeMs: 100, afterMs: 100, stepMs: 50 }
    expect(perSecondAround([899, 900, 949, 1000, 1099, 1100], 1000, around)).to.deep.equal([
      [-100, 40],
      [-50, 0],
      [0, 20],
      [50, 20],
    ])
  })
})
