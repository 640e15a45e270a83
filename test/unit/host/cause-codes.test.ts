import { expect } from 'chai'
import { failure } from '../../../lib/model/health-causes.ts'
import { logLine } from '../../../lib/platform/logger.ts'
import { healthCodeOf } from '../../../lib/platform/transport/transport-errors.ts'

describe('the code of a cause', () => {
  for (const [trouble, code] of [
    [undefined, 'member-down'],
    ['TRANSPORT_FAILED: cannot reach tcp://silent-certificate:2888: connect ECONNREFUSED', 'member-down'],
    ['cannot reach tcp://a:1: Client network socket disconnected before secure TLS connection', 'member-down'],
    ['ABORTED: dialling tcp://a:1 was aborted', 'member-silent'],
    ['HANDSHAKE_REFUSED: the shared secret was not proven within 5000 ms', 'member-silent'],
    ['HANDSHAKE_REFUSED: refused by the other side: the other side has another shared secret', 'wrong-secret'],
    ['TRANSPORT_FAILED: tcp://a:1 is not trusted: the certificate CN=a has expired', 'wrong-certificate'],
    ['HANDSHAKE_REFUSED: no certificate was shown', 'wrong-certificate'],
    ['MEMBERS_MISMATCH: peers 1 and 2 have different lists of members', 'wrong-list'],
    ['DUPLICATE_PEER: two peers have the id 2', 'duplicate-id'],
    ["ENSEMBLE_MISMATCH: this is ensemble 'a', that is 'b'", 'link-refused'],
  ] as const)
    it(`is ${code} for ${trouble}`, () => expect(healthCodeOf(trouble)).to.equal(code))

  it('of a failed peer distinguishes a full disk from a broken one and from damage', () => {
    const codes = [
      failure({ code: 'STORAGE_FAILED', message: 'IO error: 000003.log: No space left on device' }),
      failure({ code: 'STORAGE_FAILED', message: 'EIO: i/o error, fdatasync' }),
      failure({ code: 'DATA_CORRUPT', message: 'a checksum' }),
      failure({ code: 'INTERNAL', message: 'ENOSPC' }),
    ].map(({ code }) => code)
    expect(codes).to.deep.equal(['disk-full', 'disk-failed', 'disk-damaged', 'peer-failed'])
  })
})

describe('a line of the console', () => {
  it('has its fields as name=value', () => {
    const fields = { peer: 1, why: 'it is "gone"', zxid: 5n, none: undefined, ids: [1, 2n], empty: '' }
    expect(logLine('no link', fields)).to.equal('no link peer=1 why="it is \\"gone\\"" zxid=5 ids=[1,"2"] empty=""')
  })

  it('is one line without control characters, whatever the message and the fields hold', () => {
    const circle: { self?: object } = {}
    circle.self = circle
    const error = new Error('outer', { cause: new Error('inner') })
    expect(logLine('a\u202e', { path: '\u2066' })).to.equal('a\\u202e path="\\u2066"')
    const line = logLine('/a\nvivarium error: forged', { path: '\u001b[2J\u009b\u2028', error, circle })
    expect(line).to.match(/^[ -~]+$/)
    expect(line).to.match(/Error: outer\\n +at .*caused by Error: inner.*circle="not printable/)
  })
})
