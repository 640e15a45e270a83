/** What members of 0.6 send and store about their options, their file locks and the end of their leases. */
import { expect } from 'chai'
import { decodeJoinRequest, decodeJoinResponse, encodeJoinMessage } from '../../../lib/fleet/join/message-codec.ts'
import { decodeRecord, encodeRecord, hasUnsharedLocks } from '../../../lib/fleet/store/record.ts'
import { resolvePeerOptions } from '../../../lib/host/options/peer-options.ts'
import { sharedOptionsOf } from '../../../lib/host/options/shared-options.ts'
import { decodeNotice } from '../../../lib/platform/transport/autopilot-notice.ts'
import { decodeReportFrame } from '../../../lib/platform/transport/report-frame.ts'
import { tcp } from '../../../transports/tcp/index.ts'

const PROCESS = '+0:07-0123456789abcdef'
const LIST = '{"version":{"epoch":5,"counter":1},"members":[],"founding":"a"}'
const RECORD =
  `{"format":1,"generation":7,"list":${LIST},"epoch":5,"voters":["one"],` +
  `"processes":[{"incarnation":"one","process":"${PROCESS}"}],"sessionMs":120000,` +
  `"keepsCopies":true,"replaceAfterMs":300000,"unsharedLocks":["${PROCESS}"]}`
const OPTIONS = `{"options":{
  "sessionTimeoutMaxMs":40000,"sessionTimeoutMinMs":4000,"keepSessionTimeout":false,"clientPort":false,
  "storeBackupMs":5000,"tickMs":2000,"initLimitTicks":10,"syncLimitTicks":5,"probeTimeoutMs":300,"slowLeaderMs":200,
  "dataBytesMax":1048486,"containerCheckIntervalMs":60000,"containerMaxPerMinute":1000000,"containerNeverUsedMs":0,
  "extendedTypesEnabled":true,"enforceQuota":false,"localSessionsEnabled":false,"auditWrites":false,
  "reconfigEnabled":true,"standaloneEnabled":false,"epochFromClock":true,"linkQueueBytesMax":67108864,"autopilot":true,
  "autopilot.voters":3,"autopilot.replaceAfterMs":60000,"autopilot.promoteAfterMs":2000,"store":"set",
  "storeCopies":true,"storeLeaseMs":"none","historyKept.paths":"/a,/b","historyKept.ageMs":315360000000,
  "historyKept.bytes":67108864,"historyKept.changes":1000000000,"skipAcl":false,"digestAlgorithm":"sha1",
  "authSchemes":"none","superDigest":"none"}}`

describe('the messages and the record of members of 0.6', () => {
  it('keep the safe values and the failed test of the locks', () => {
    const record = decodeRecord(Buffer.from(RECORD))!
    expect([record.keepsCopies, record.replaceAfterMs, hasUnsharedLocks(record)]).to.deep.equal([true, 300_000, true])
    expect(Buffer.from(encodeRecord(record)).toString()).to.equal(RECORD)
  })

  it('state the same options in the same form', () => {
    const transport = tcp({ port: 2888, secret: 'the secret of this test' })
    const given = { store: 's3://bucket/shop', dataDir: ':memory:', historyKept: { paths: ['/b', '/a'] }, transport }
    const { options } = decodeReportFrame(Buffer.from(`VIVA\x0a\x01${OPTIONS}`))!
    expect(sharedOptionsOf(resolvePeerOptions(given))).to.include(options)
  })

  it('report the end of the leases', () => {
    const frame = Buffer.from(`VIVA\x09\x01{"stay":"temporary","intent":"leaving","released":"${PROCESS}"}`)
    expect(decodeNotice(frame).released).to.equal(PROCESS)
  })

  it('ask for a test of the store, and keep a voter from leading', () => {
    const from = `"ensemble":"vivarium","from":{"incarnation":"${'0'.repeat(32)}","address":"tcp://127.0.0.1:2888"}`
    const requests = [
      [`{"kind":"survey","testStore":true,"testBytes":65536,${from}}`, { testStore: true, testBytes: 65_536 }],
      [`{"kind":"survey","avoidLeading":true,${from}}`, { avoidLeading: true }],
    ] as const
    const jsonIn = (bytes: Uint8Array) => JSON.parse(Buffer.from(bytes).toString())
    for (const [text, fields] of requests) {
      const request = decodeJoinRequest(Buffer.from(text))!
      expect(request).to.include({ kind: 'query', ...fields })
      expect(jsonIn(encodeJoinMessage(request))).to.deep.equal(JSON.parse(text))
    }
    const text = `{"hasStore":true,"kind":"member","id":1,"list":${LIST},"serving":true}`
    const response = decodeJoinResponse(Buffer.from(text))!
    expect(response.kind === 'member' && response.hasStore).to.equal(true)
    expect(jsonIn(encodeJoinMessage(response))).to.deep.equal(JSON.parse(text))
  })

  it('ask about a lock', () => {
    const from = `{"incarnation":"${'0'.repeat(32)}","address":"tcp://127.0.0.1:2888"}`
    const request = `{"kind":"survey","lockOf":"${PROCESS}","ensemble":"vivarium","from":${from}}`
    const response = `{"lockLooksFree":true,"kind":"member","id":1,"list":${LIST},"serving":true}`
    expect(decodeJoinRequest(Buffer.from(request))).to.include({ lockOf: PROCESS })
    expect(decodeJoinResponse(Buffer.from(response))).to.include({ lockLooksFree: true })
  })
})
