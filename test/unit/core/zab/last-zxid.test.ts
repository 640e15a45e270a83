import { expect } from 'chai'
import { LeaderBroadcast } from '../../../../lib/core/zab/leader-broadcast.ts'
import type { Leadership } from '../../../../lib/core/zab/leadership.ts'
import { ZabLog } from '../../../../lib/core/zab/zab-log.ts'
import { MAX_COUNTER, ZERO, zxid } from '../../../../lib/model/zxid.ts'

describe('the last zxids of an epoch', () => {
  const nextBehind = (counter: number, epoch = 5) => {
    const log = new ZabLog({ base: ZERO, ranges: [] }, zxid(5, counter), [])
    return new LeaderBroadcast({ epoch, log } as unknown as Leadership).nextZxid()
  }

  it('Z5, ZOOKEEPER-1277: the counter is used up to its end and never wraps', () => {
    expect(nextBehind(MAX_COUNTER - 1)).to.deep.equal(zxid(5, MAX_COUNTER))
    expect(nextBehind(MAX_COUNTER)).to.equal(undefined)
    expect(nextBehind(MAX_COUNTER, 6), 'a new epoch begins at 1').to.deep.equal(zxid(6, 1))
  })
})
