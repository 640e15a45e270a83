import { expect } from 'chai'
import { RateLimit } from '../../../lib/model/rate-limit.ts'

describe('RateLimit', () => {
  it('admits the first warning, then one per interval, and counts those it suppressed', () => {
    const limit = new RateLimit(100)
    expect([0, 1, 99, 100, 199, 500].map(now => limit.admit(now))).to.deep.equal([1, 0, 0, 3, 0, 2])
  })

  it('limits each key by itself, and lists the keys of the last interval', () => {
    const limit = new RateLimit<string>(100)
    expect([limit.admit(0, 'a'), limit.admit(50, 'b'), limit.admit(60, 'a')]).to.deep.equal([1, 1, 0])
    expect([99, 100, 150].map(now => limit.recent(now))).to.deep.equal([['a', 'b'], ['b'], []])
  })
})
