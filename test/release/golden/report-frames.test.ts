/** The frame by which a member tells the others how much room its container has. */
import { expect } from 'chai'
import { decodeReportFrame, encodeReportFrame } from '../../../lib/platform/transport/report-frame.js'

const frameOf = (json: string) => Buffer.concat([Buffer.from('564956410a01', 'hex'), Buffer.from(json)])

describe("the golden frame of a member's container", () => {
  it('is read and written', () => {
    for (const container of ['ample', 'near', 'full'] as const) {
      const frame = frameOf(`{"container":"${container}"}`)
      expect(decodeReportFrame(frame)).to.eql({ container })
      expect(Buffer.from(encodeReportFrame({ container }))).to.eql(frame)
    }
  })

  it('is ignored with an unknown level', () => {
    expect(decodeReportFrame(frameOf('{"container":1}'))).to.equal(undefined)
  })
})
