/** The frame by which a member tells the others that it has served `changes$`. */
import { expect } from 'chai'
import { decodeReportFrame, encodeReportFrame } from '../../../lib/platform/transport/report-frame.ts'

const FRAME = Buffer.concat([Buffer.from('564956410a01', 'hex'), Buffer.from('{"keepsLog":true}')])

describe('the golden frame of a member that keeps its log', () => {
  it('is read and written', () => {
    expect(decodeReportFrame(FRAME)?.keepsLog).to.equal(true)
    expect(Buffer.from(encodeReportFrame({ keepsLog: true }))).to.eql(FRAME)
  })
})
