/** The field `address` of a process in the record of a store, which release 0.11 first writes. */
import { expect } from 'chai'
import { decodeRecord, encodeRecord } from '../../../lib/fleet/store/record.js'

const RECORD =
  '{"format":1,"generation":7,"list":{"version":{"epoch":5,"counter":1},"members":[],"founding":"a"},"epoch":5,' +
  '"voters":["one","two"],"processes":[{"incarnation":"one","process":"0:p","address":"tcp://127.0.0.1:40107"}],' +
  '"sessionMs":40000}'

describe('the record with a voter that has moved', () => {
  it('has its address, and keeps its bytes', () => {
    const record = decodeRecord(Buffer.from(RECORD))!
    expect(record.processes).to.eql([{ incarnation: 'one', process: '0:p', address: 'tcp://127.0.0.1:40107' }])
    expect(Buffer.from(encodeRecord(record)).toString()).to.equal(RECORD)
  })
})
