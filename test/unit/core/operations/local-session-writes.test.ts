import { expect } from 'chai'
import type { SessionId } from '../../../../lib/model/ids.ts'
import type { WriteRequest } from '../../../../lib/model/messages/request.ts'
import { EPHEMERAL } from '../../../../lib/model/tree/create-mode.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { Bench, create } from './bench.ts'

const unknown = '0900000000000009' as SessionId

describe('writes of a session that the leader does not know', () => {
  const outcome = (request: WriteRequest, local: boolean): string => {
    const { preparation } = new Bench()
    const requester = { session: unknown, identities: [], local }
    const txn = preparation.prepare(request, requester, { zxid: zxid(1, 1), time: 0, report() {} })
    return txn.kind === 'error' ? txn.code : txn.kind
  }

  it('are accepted if its peer declares it local', () => {
    const set: WriteRequest = { kind: 'setData', path: '/', data: null, version: -1 }
    for (const request of [create('/a'), set]) {
      expect(outcome(request, true)).to.equal(request.kind)
      expect(outcome(request, false)).to.equal('SESSION_EXPIRED')
    }
  })

  it('S10: make no ephemeral, alone or in a multi', () => {
    const ephemeral = create('/a', { mode: EPHEMERAL })
    expect(outcome(ephemeral, true)).to.equal('EPHEMERAL_ON_LOCAL_SESSION')
    const { preparation } = new Bench()
    const requester = { session: unknown, identities: [], local: true }
    const place = { zxid: zxid(1, 1), time: 0, report() {} }
    expect(preparation.prepare({ kind: 'multi', steps: [create('/b'), ephemeral] }, requester, place)).to.deep.equal({
      kind: 'multi',
      steps: [
        { kind: 'error', code: 'OK' },
        { kind: 'error', code: 'EPHEMERAL_ON_LOCAL_SESSION' },
      ],
    })
  })
})
