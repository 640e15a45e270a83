/** The bytes by which an answer waits for the store. Never change them: later releases must read them. */
import { expect } from 'chai'
import { DONE, errorResponse, type Response } from '../../../lib/model/messages/response.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { decodeReportFrame, encodeReportFrame } from '../../../lib/platform/transport/report-frame.ts'
import { requestTrailer } from '../../../lib/zookeeper/jute/extensions.ts'
import { JuteWriter } from '../../../lib/zookeeper/jute/writer.ts'
import { readRequest, writeResponse } from '../../../lib/zookeeper/server/wire-frames.ts'

/** xid 1, delete, `/a`, any version. */
const DELETE = '0000000100000002000000022f61ffffffff'

function hexOf(write: (writer: JuteWriter) => void): string {
  const writer = new JuteWriter()
  write(writer)
  return Buffer.from(writer.take()).toString('hex')
}

describe('the golden bytes of a write that waits for the store', () => {
  it('have the flag after the body of the request', () => {
    for (const [hex, durable] of [
      ['', undefined],
      ['76697664', true],
      ['7669766e', false],
    ] as const) {
      const { request } = readRequest(Buffer.from(DELETE + hex, 'hex'), 100).translated
      expect(request).to.eql({ kind: 'delete', path: '/a', version: -1, ...(durable !== undefined && { durable }) })
      expect(hexOf(writer => requestTrailer.write(writer, { durable }))).to.equal(hex)
    }
  })

  it('have the needed zxid between the header and the result', () => {
    const request = readRequest(Buffer.from(DELETE, 'hex'), 100)
    const reply = (response: Response) =>
      hexOf(writer => writeResponse(writer, request, zxid(2, 9), undefined, response))
    const header = '00000001000000020000000900007602'
    const needs = zxid(2, 7)
    expect(reply({ kind: 'unstored', needs, response: DONE })).to.equal(`${header}000000020000000700000000`)
    expect(reply({ kind: 'unstored', needs, response: errorResponse('NO_NODE') })).to.equal(
      `${header}0000000200000007ffffff9b`,
    )
  })

  it('have frames between the leader and its learners', () => {
    for (const content of [{ toStore: '0x200000007' }, { stored: '0x200000009' }]) {
      const frame = Buffer.concat([Buffer.from('564956410a01', 'hex'), Buffer.from(JSON.stringify(content))])
      expect(decodeReportFrame(frame)).to.eql(content)
      expect(Buffer.from(encodeReportFrame(content))).to.eql(frame)
    }
  })
})
