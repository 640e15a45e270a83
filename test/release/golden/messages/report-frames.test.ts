/** The frames by which a member tells the others how much room its container has, and what its clock shows. */
import { expect } from 'chai'
import { decodeReportFrame, encodeReportFrame } from '../../../../lib/platform/transport/report-frame.ts'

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

describe("the golden frames of a member's clock", () => {
  it('are read and written', () => {
    for (const [json, clock] of [
      ['{"wall":1800000000000,"ask":5}', { wall: 1_800_000_000_000, ask: 5 }],
      ['{"wall":1,"answers":5,"ask":70,"inMajority":true}', { wall: 1, answers: 5, ask: 70, inMajority: true }],
      ['{"wall":2,"answers":70}', { wall: 2, answers: 70 }],
      ['{"wall":2,"ask":9,"source":"1 1800000000000.5"}', { wall: 2, ask: 9, source: '1 1800000000000.5' }],
    ] as const) {
      const frame = frameOf(`{"clock":${json}}`)
      expect(decodeReportFrame(frame)).to.eql({ clock })
      expect(Buffer.from(encodeReportFrame({ clock }))).to.eql(frame)
    }
  })

  it('are ignored unless their times are whole numbers', () => {
    for (const json of ['{}', '{"wall":"1"}', '{"wall":1e99}', '{"wall":1,"answers":0.5}', '{"wall":1,"inMajority":1}'])
      expect(decodeReportFrame(frameOf(`{"clock":${json}}`)), json).to.equal(undefined)
  })
})

describe('the golden report of a member that has seen a crash', () => {
  const reportWith = (crashes: string) =>
    `{"report":{"id":1,"ensemble":"e","host":"a","release":"0.12.0","state":"running","role":"leading","epoch":1,"applied":"0x1","causes":[],"links":[],"roles":[],"crashes":${crashes}}}`

  it('is read, and ignored if a crash has no time', () => {
    const crashes = '[{"id":2,"at":1800000000000,"address":"tcp://b:1","service":"shop"}]'
    expect(decodeReportFrame(frameOf(reportWith(crashes)))?.report?.crashes).to.eql(JSON.parse(crashes))
    expect(decodeReportFrame(frameOf(reportWith('[{"id":2,"address":"tcp://b:1"}]')))).to.equal(undefined)
  })
})
