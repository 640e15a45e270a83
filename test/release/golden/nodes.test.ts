/** What members write about nodes. nodes.record is the decrypted record of three members on two nodes. */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { decodeRecord } from '../../../lib/fleet/store/record.ts'
import { decodeNotice, encodeNotice } from '../../../lib/platform/transport/autopilot-notice.ts'

const NOTICE = Buffer.concat([
  Buffer.from('564956410901', 'hex'),
  Buffer.from('{"stay":"temporary","wantsThird":true}'),
])

const WITHOUT_RECORD = Buffer.concat([NOTICE.subarray(0, 6), Buffer.from('{"stay":"temporary","lacksRecord":true}')])

describe('the golden data of a fleet on two nodes', () => {
  it('has the node of each member in its record, and the standby among those that may vote', () => {
    const { list, voters } = decodeRecord(readFileSync(new URL('nodes.record', import.meta.url)))!
    expect(list.members.map(({ node, role }) => `${node} ${role}`)).to.eql([
      'a participant',
      'b participant',
      'a observer',
    ])
    expect(voters).to.have.members(list.members.map(({ incarnation }) => incarnation))
  })

  it('has the notice of a member that wants a third voter', () => {
    expect(decodeNotice(NOTICE).wantsThird).to.equal(true)
    expect(Buffer.from(encodeNotice({ stay: 'temporary', wantsThird: true }))).to.eql(NOTICE)
  })

  it('has the notice of a voter that cannot use the record', () => {
    expect(decodeNotice(WITHOUT_RECORD).lacksRecord).to.equal(true)
    expect(Buffer.from(encodeNotice({ stay: 'temporary', lacksRecord: true }))).to.eql(WITHOUT_RECORD)
  })
})
