import { expect } from 'chai'
import { Checkpoints } from '../../../lib/core/checkpoints.ts'
import { Outbox } from '../../../lib/core/outbox.ts'
import { Replica } from '../../../lib/core/replica.ts'
import { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { logOf } from './zab/zab-world.ts'

/** Two entries are applied, and the disk has neither. */
function ahead() {
  const history = new ZabLog({ base: ZERO, ranges: [] }, ZERO, [])
  for (const proposal of logOf(1, 3)) history.append(proposal)
  history.commit(zxid(1, 3))
  for (const _ of [1, 2]) history.markApplied(history.nextToApply()!)
  const outbox = new Outbox()
  return { history, outbox, checkpoints: new Checkpoints(outbox, history, () => Replica.empty()) }
}

describe('checkpoints', () => {
  it('Z30: wait until every applied txn is durable, and hold back those that are not', () => {
    const { history, outbox, checkpoints } = ahead()
    expect(checkpoints.holdsBack(zxid(1, 3))).to.equal(false)
    const op = checkpoints.request()
    history.logged(zxid(1, 1))
    checkpoints.take()
    expect(outbox.take()).to.deep.equal([])
    expect([2, 1].map(counter => checkpoints.holdsBack(zxid(1, counter)))).to.deep.equal([true, false])
    history.logged(zxid(1, 2))
    checkpoints.take()
    expect(outbox.take().map(each => each.kind === 'checkpoint' && each.op)).to.deep.equal([op])
    expect(checkpoints.holdsBack(zxid(1, 3))).to.equal(false)
    checkpoints.take()
    expect(outbox.take()).to.deep.equal([])
  })

  it('that are requested while one is due are merged with it', () => {
    const { history, checkpoints } = ahead()
    const op = checkpoints.request()
    expect(checkpoints.request()).to.equal(op)
    history.logged(zxid(1, 3))
    checkpoints.take()
    expect(checkpoints.request()).to.not.equal(op)
  })
})
