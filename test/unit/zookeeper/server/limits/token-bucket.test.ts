import { expect } from 'chai'
import {
  type ConnectionTokenLimits,
  ConnectionTokens,
  TokenBucket,
} from '../../../../../lib/zookeeper/server/limits/token-bucket.ts'

describe('token bucket', () => {
  const taken = (bucket: TokenBucket, now: number): number => {
    let count = 0
    while (bucket.take(now)) count += 1
    return count
  }

  it("gives a second's worth at once, then as much as time has passed", () => {
    const bucket = TokenBucket.perSecond(10, 0)!
    expect(taken(bucket, 0)).to.equal(10)
    expect(taken(bucket, 99)).to.equal(0)
    expect(taken(bucket, 300)).to.equal(3)
    expect(taken(bucket, 10_000)).to.equal(10)
  })

  it('does not lose fractions of tokens, however often it is polled', () => {
    const bucket = TokenBucket.perSecond(4, 0)!
    taken(bucket, 0)
    let count = 0
    for (let now = 1; now <= 1000; now++) count += taken(bucket, now)
    expect(count).to.equal(4)
  })

  it('is full again when nothing was taken for a second', () => {
    const bucket = TokenBucket.perSecond(3, 0)!
    expect(bucket.full(0)).to.equal(true)
    bucket.take(0)
    expect(bucket.full(333)).to.equal(false)
    expect(bucket.full(334)).to.equal(true)
  })
})

const usual: ConnectionTokenLimits = {
  connectionTokensMax: 2,
  connectionTokensFillMs: 10,
  connectionTokensFillCount: 1,
  connectionTokensFreezeMs: -1,
  connectionDropIncrease: 0.5,
  connectionDropDecrease: 0.1,
  connectionDropDecreaseRatio: 0,
  connectionTokenWeights: undefined,
}

describe('connection tokens', () => {
  let now = 0
  let random = 0
  const tokens = (limits: Partial<ConnectionTokenLimits> = {}): ConnectionTokens => {
    now = 0
    random = 0.99
    return new ConnectionTokens(
      { ...usual, ...limits },
      () => now,
      () => random,
    )
  }

  it('are off by default', () => {
    const off = tokens({ connectionTokensMax: 0, connectionTokensFreezeMs: 1 })
    for (let n = 0; n < 100; n++) expect(off.take('global')).to.equal(true)
  })

  it('run out, and come back with time, never more than there were', () => {
    const some = tokens()
    const taken = () => [some.take('global'), some.take('renew'), some.take('local')]
    expect(taken()).to.deep.equal([true, true, false])
    now = 10
    expect(some.take('global')).to.equal(false)
    now = 21
    expect(taken()).to.deep.equal([true, true, false])
    now = 10_000
    expect(taken()).to.deep.equal([true, true, false])
  })

  it('are weighted by the kind of session if configured, in units of the most expensive kind', () => {
    const weighted = tokens({ connectionTokenWeights: { global: 3, renew: 2, local: 1 } })
    expect((['global', 'renew', 'renew', 'local'] as const).map(kind => weighted.take(kind))).to.deep.equal([
      true,
      true,
      false,
      true,
    ])
    now = 20
    expect([weighted.take('global'), weighted.take('global')]).to.deep.equal([true, true])
  })

  it('are refused at random after they ran out: more often each time, less often once the bucket is full', () => {
    // No token is refilled during this test.
    const wanting = tokens({ connectionTokensFreezeMs: 100, connectionTokensFillMs: 3_600_000 })
    for (let n = 0; n < 2; n++) wanting.take('global')
    now = 101
    expect([wanting.take('global'), wanting.dropProbability]).to.deep.equal([false, 0.5])
    now = 202
    wanting.take('global')
    now = 303
    wanting.take('global')
    expect(wanting.dropProbability).to.equal(1)
    now = 8_000_000
    random = 0.95
    expect([wanting.take('global'), wanting.dropProbability]).to.deep.equal([true, 0.9])
    random = 0.85
    expect(wanting.take('global')).to.equal(false)
  })

  it('lower the drop chance before the bucket is full, if configured', () => {
    const some = tokens({
      connectionTokensFreezeMs: 100,
      connectionTokensFillMs: 1000,
      connectionDropDecreaseRatio: 0.5,
    })
    for (let n = 0; n < 2; n++) some.take('global')
    now = 101
    some.take('global')
    expect(some.dropProbability).to.equal(0.5)
    now = 1001
    some.take('global')
    expect(some.dropProbability).to.equal(0.4)
  })
})
