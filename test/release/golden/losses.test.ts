/** What a lossy restore leaves in a record and in a token. Never change these texts: later releases must read them. */
import { expect } from 'chai'
import { withLosses } from '../../../lib/fleet/store/losses.ts'
import { decodeRecord, haveAllWaited } from '../../../lib/fleet/store/record.ts'
import { endedRecord } from '../../../lib/fleet/store/survivor-rules.ts'
import { successorOf } from '../../../lib/model/members/lineage.ts'
import { LOSSES_MAX } from '../../../lib/model/messages/durability.ts'
import { formatZxid, zxid } from '../../../lib/model/zxid.ts'
import { partsOf, positionOf } from '../../../lib/recipes/topic/topic-position.ts'

const RECORD =
  '{"format":1,"generation":1,"list":{"version":{"epoch":20,"counter":1},"members":[],' +
  '"founding":"0xb00000005-000000000000<0x0-000000000000"},"epoch":20,"voters":[],"processes":[],"sessionMs":0,' +
  '"lossEpoch":20,"losses":[{"kept":{"epoch":11,"counter":5},"epoch":20,"at":1000,"lacksStored":true}]}'

describe('the golden traces of a lossy restore', () => {
  it('show a damaged backup, also after more restores than a record lists', () => {
    let record = decodeRecord(Buffer.from(RECORD))!
    for (let epoch = 21; epoch <= 21 + LOSSES_MAX; epoch++) {
      const founding = successorOf(record.list.founding, `${formatZxid(zxid(epoch - 1, 5))}-000000000000`)
      const list = { version: zxid(epoch, 1), members: [], founding }
      record = { ...record, ...withLosses({ ...record, list, epoch, lossEpoch: epoch }, record, 2000) }
      expect(record.losses!.findLastIndex(each => each.lacksStored)).to.equal(0)
    }
  })

  it('say whether the answers of all members had waited for the store', () => {
    const old = decodeRecord(Buffer.from(RECORD))!
    const list = {
      version: zxid(21, 1),
      members: [],
      founding: successorOf(old.list.founding, '0x1400000005-000000000000'),
    }
    const lossOf = (...names: string[]) => {
      const processes = names.map(process => ({ incarnation: process, process }))
      return JSON.stringify(
        withLosses({ ...old, list, epoch: 21, lossEpoch: 21 }, { ...old, processes }, 2000).losses![1],
      )
    }
    expect(lossOf('+0.0:a', '+20000.0:')).to.equal(
      '{"kept":{"epoch":20,"counter":5},"epoch":21,"at":2000,"hasWaited":true}',
    )
    expect(lossOf('+0.0:a', '+20000:')).to.equal('{"kept":{"epoch":20,"counter":5},"epoch":21,"at":2000}')
  })

  it('say so also after a survivor has ended the ensemble, and has dropped the crashed processes', () => {
    const old = decodeRecord(Buffer.from(RECORD))!
    const endOf = (crashed: string) => {
      const processes = [crashed, '+0.0:survivor'].map(process => ({ incarnation: process, process }))
      const ended = endedRecord({ ...old, processes }, new Set(['+0.0:survivor']))
      return [JSON.stringify(ended.end), haveAllWaited(ended)]
    }
    expect(endOf('+0.0:a')).to.eql(['{"sessionMs":0,"hasWaited":true}', true])
    expect(endOf('+0:a')).to.eql(['{"sessionMs":0}', false])
  })

  it('name the loss in the token of a topic without messages', () => {
    expect(partsOf(positionOf('t0.0', '/news').folder)).to.deep.equal({ znode: undefined, loss: 0 })
    expect(partsOf(positionOf('t0-0-k.0', '/news').folder)).to.deep.equal({ znode: undefined, loss: 20 })
  })
})
