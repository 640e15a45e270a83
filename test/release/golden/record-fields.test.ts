/** Optional fields of the record in a store: `end`, also of 0.4 and 0.5, `address`, `timeline` and `historyKept`. */
import { expect } from 'chai'
import { decodeRecord, encodeRecord, storedAtEnd } from '../../../lib/fleet/store/record.ts'
import { recoveredRecord } from '../../../lib/fleet/store/survivor-rules.ts'
import { bootstrapIdField } from '../../../lib/model/members/lineage.ts'
import { zxid } from '../../../lib/model/zxid.ts'

const BEFORE_END =
  '{"format":1,"generation":3,"list":{"version":{"epoch":5,"counter":1},"members":[{"id":1,"address":"a:1",' +
  '"role":"participant"}]},"epoch":5,"voters":["a"],"processes":[],"sessionMs":40000,"hasBackup":true,'
const WITH_ZXID = `${BEFORE_END}"end":{"by":"a","sessionMs":0,"zxid":{"epoch":5,"counter":9}}}`
const WITHOUT_ZXID = `${BEFORE_END}"end":{"by":"a","sessionMs":0}}`

describe('the record of an ensemble that has stopped', () => {
  const decoded = (text: string) => decodeRecord(Buffer.from(text))!

  it('keeps its bytes, and tells how new the backup must be', () => {
    expect(Buffer.from(encodeRecord(decoded(WITH_ZXID))).toString()).to.equal(WITH_ZXID)
    expect([WITH_ZXID, WITHOUT_ZXID].map(each => storedAtEnd(decoded(each)))).to.eql([zxid(5, 9), zxid(5, 1)])
  })

  it('makes the recovery of a survivor with an older copy a loss', () => {
    const record = decoded(WITH_ZXID)
    const listFrom = (kept: string) => ({
      ...record.list,
      version: zxid(8, 1),
      ...bootstrapIdField(`${kept}-000000000000<first`),
    })
    const lossEpochs = ['0x500000008', '0x500000009'].map(
      kept => recoveredRecord(record, listFrom(kept), 'b').lossEpoch,
    )
    expect(lossEpochs).to.eql([8, undefined])
    const { losses } = recoveredRecord(record, listFrom('0x500000008'), 'b')
    expect(losses).to.eql([{ kept: zxid(5, 8), epoch: 8, lacksStored: true }])
  })
})

const WITH_ADDRESS =
  '{"format":1,"generation":7,"list":{"version":{"epoch":5,"counter":1},"members":[],"founding":"a"},"epoch":5,' +
  '"voters":["one","two"],"processes":[{"incarnation":"one","process":"0:p","address":"tcp://127.0.0.1:40107"}],' +
  '"sessionMs":40000}'

describe('the record with a voter that has moved', () => {
  it('has its address, and keeps its bytes', () => {
    const record = decodeRecord(Buffer.from(WITH_ADDRESS))!
    expect(record.processes).to.eql([{ incarnation: 'one', process: '0:p', address: 'tcp://127.0.0.1:40107' }])
    expect(Buffer.from(encodeRecord(record)).toString()).to.equal(WITH_ADDRESS)
  })
})

const WITH_TIMELINE = `${BEFORE_END}"timeline":"7452198650123456789-2"}`

describe('the record in a store that can go back in time', () => {
  it('has its timeline, and keeps its bytes', () => {
    const record = decodeRecord(Buffer.from(WITH_TIMELINE))!
    expect(record.timeline).to.equal('7452198650123456789-2')
    expect(Buffer.from(encodeRecord(record)).toString()).to.equal(WITH_TIMELINE)
  })
})

const WITH_HISTORY = `${BEFORE_END}"historyKept":{"paths":["/config"],"ageMs":2592000000}}`

describe('the record of a fleet that keeps a history', () => {
  it('has its paths, and keeps its bytes', () => {
    const record = decodeRecord(Buffer.from(WITH_HISTORY))!
    expect(record.historyKept).to.eql({ paths: ['/config'], ageMs: 2_592_000_000 })
    expect(Buffer.from(encodeRecord(record)).toString()).to.equal(WITH_HISTORY)
  })
})
