import { expect } from 'chai'
import { ProposalSizes } from '../../../../lib/host/monitors/proposal-sizes.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'

const proposal = (epoch: number, bytes: number | undefined): Proposal => ({
  zxid: zxid(epoch, 1),
  previous: ZERO,
  session: '0'.repeat(16) as SessionId,
  cxid: 0,
  time: 0,
  txn: { kind: 'error', code: 'NO_NODE' },
  ...(bytes === undefined ? {} : { record: new Uint8Array(bytes) }),
})

describe('sizes of proposals', () => {
  const none = { last: -1, min: -1, max: -1 }

  it('cover one epoch, and are empty for any other', () => {
    const sizes = new ProposalSizes()
    expect(sizes.of(0)).to.include(none)
    sizes.logged([proposal(1, 50), proposal(1, 90), proposal(1, undefined), proposal(1, 60)])
    expect(sizes.of(1)).to.include({ last: 60, min: 50, max: 90 })
    expect(sizes.of(2)).to.include(none)
    sizes.logged([proposal(1, 40), proposal(2, 70)])
    expect(sizes.of(2)).to.include({ last: 70, min: 70, max: 70 })
    expect(sizes.of(1)).to.include(none)
  })

  it('can be reset', () => {
    const sizes = new ProposalSizes()
    sizes.logged([proposal(1, 50)])
    sizes.reset()
    expect(sizes.of(1)).to.include(none)
    sizes.logged([proposal(1, 80)])
    expect(sizes.of(1)).to.include({ last: 80, min: 80, max: 80 })
  })
})
