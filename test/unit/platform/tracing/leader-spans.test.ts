import { expect } from 'chai'
import { type RelayedSpan, republish } from '../../../../lib/platform/tracing/leader-spans.ts'
import { leaderChannel } from '../../../../lib/platform/tracing/spans.ts'

describe("a leader's span from the peer's thread", () => {
  it('has a JSON form', () => {
    const spans: unknown[] = []
    const listener = (span: unknown) => void spans.push(span)
    leaderChannel.asyncEnd.subscribe(listener)
    republish({ operation: 'create', outcome: 'applied', zxid: 7n } as unknown as RelayedSpan)
    leaderChannel.asyncEnd.unsubscribe(listener)
    expect(JSON.stringify(spans)).to.include('"zxid":"7"')
  })
})
