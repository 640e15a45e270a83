import { expect } from 'chai'
import { lossesOf, withKept, withLosses } from '../../../../lib/fleet/store/losses.ts'
import { decodeRecord, encodeRecord, type RecordContent } from '../../../../lib/fleet/store/record.ts'
import { successorOf } from '../../../../lib/model/members/lineage.ts'
import { LOSSES_MAX, mayBeLost } from '../../../../lib/model/messages/durability.ts'
import { formatZxid, ZERO, zxid } from '../../../../lib/model/zxid.ts'

/** Never change it: later releases must read these bytes. */
const GOLDEN =
  '{"format":1,"generation":1,"list":{"version":{"epoch":20,"counter":1},"members":[],' +
  '"founding":"0xb00000005-000000000000<0x0-000000000000"},"epoch":20,"voters":[],"processes":[],"sessionMs":0,' +
  '"lossEpoch":20,"losses":[{"kept":{"epoch":0,"counter":0},"epoch":10},' +
  '{"kept":{"epoch":11,"counter":5},"epoch":20,"at":1000}]}'

/** The record of a restore ten epochs later, which keeps five txns of the old ensemble. */
function restore(old?: RecordContent): RecordContent {
  const epoch = (old?.epoch ?? 0) + 10
  const founding = successorOf(old?.list.founding, `${formatZxid(old ? zxid(old.epoch + 1, 5) : ZERO)}-000000000000`)
  const list = { version: zxid(epoch, 1), members: [], founding }
  const lossEpoch = old?.end ? old.lossEpoch : epoch
  return withLosses({ list, epoch, voters: [], processes: [], sessionMs: 0, lossEpoch }, old, 1000)
}

const isLost = (record: RecordContent, epoch: number, counter: number) =>
  mayBeLost(zxid(epoch, counter), lossesOf(record.list, record, 0))

describe('the losses in a record', () => {
  it('have their golden bytes, and cover the zxids between the backup and the restore', () => {
    expect(Buffer.from(encodeRecord({ generation: 1, ...restore(restore()) })).toString()).to.equal(GOLDEN)
    const record = decodeRecord(Buffer.from(GOLDEN))!
    expect([isLost(record, 11, 6), isLost(record, 12, 1)]).to.deep.equal([true, true])
    expect([isLost(record, 11, 5), isLost(record, 21, 1)]).to.deep.equal([false, false])
  })

  it('stay as they are after a graceful stop', () => {
    const before = restore(restore())
    expect(restore({ ...before, end: { by: 'a', sessionMs: 0 } }).losses).to.deep.equal(before.losses)
  })

  it('never cover the new ensemble, whichever epoch a survivor has named', () => {
    const record = { ...restore({ ...restore(), end: { sessionMs: 0 }, lossEpoch: 25 }), epoch: 30 }
    expect([isLost(record, 11, 5), isLost(record, 11, 6), isLost(record, 21, 1)]).to.deep.equal([false, true, false])
  })

  it('stay as they are if their ensemble writes over a record that was rolled back', () => {
    const record = restore(restore())
    expect(withLosses({ ...record, losses: undefined }, record, 2000)).to.deep.equal(record)
  })

  it('leave out the writes that the backup has gained during the restore, also after a rollback', () => {
    const record = restore(restore())
    const grown = withLosses(withKept(record, zxid(11, 8)), record, 2000)
    expect([isLost(grown, 11, 8), isLost(grown, 11, 9)]).to.deep.equal([false, true])
    expect(withLosses(grown, record, 3000).losses).to.deep.equal(grown.losses)
    expect(withLosses(record, grown, 3000).losses).to.deep.equal(grown.losses)
  })

  it('are bounded, and still cover the oldest loss', () => {
    const record = Array.from({ length: 40 }).reduce<RecordContent>(old => restore(old), restore())
    expect([record.losses!.length, isLost(record, 11, 6)]).to.deep.equal([LOSSES_MAX, true])
  })

  it('keep the time of a damaged restore when later ones merge with it', () => {
    const first = restore(restore())
    const damaged = { ...first, losses: first.losses!.map(each => ({ ...each, at: 5, lacksStored: true })) }
    const record = Array.from({ length: 40 }).reduce<RecordContent>(old => restore(old), damaged)
    expect(record.losses!.filter(each => each.lacksStored).map(({ at }) => at)).to.deep.equal([5])
  })

  it('cover all earlier zxids after a restore by release 0.4', () => {
    expect(isLost({ ...restore(restore()), losses: undefined }, 11, 5)).to.equal(true)
  })
})
