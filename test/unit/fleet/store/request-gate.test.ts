import { expect } from 'chai'
import { RequestGate } from '../../../../lib/fleet/store/sessions/request-gate.ts'
import type { ClientRequest } from '../../../../lib/model/messages/request.ts'
import { EPHEMERAL } from '../../../../lib/model/tree/create-mode.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const CREATE: ClientRequest = { kind: 'create', path: '/a', data: null, acl: [], mode: EPHEMERAL }
const DELETE: ClientRequest = { kind: 'delete', path: '/b', version: -1 }

function gateWith(mayCreate: (isDeleting: (path: string) => boolean) => boolean, hasFailed = () => true) {
  const clock = new VirtualClock()
  const sent: string[] = []
  const gate = new RequestGate({ clock, timeoutMs: 8000, mayCreate, hasFailed, send: (_, { kind }) => sent.push(kind) })
  return { clock, sent, gate }
}

describe('the requests of a client whose session is not in the record', () => {
  it('wait a quarter of the session timeout in all, however many creates they have', async () => {
    const { clock, sent, gate } = gateWith(() => false)
    for (const [index, request] of [CREATE, CREATE, DELETE].entries()) gate.send(index + 1, request)
    await clock.advance(1999)
    expect(sent).to.deep.equal([])
    await clock.advance(1)
    expect(sent).to.deep.equal(['ping', 'ping', 'delete'])
    expect([1, 2, 3].map(cxid => gate.answered(cxid))).to.deep.equal([true, true, false])
  })

  for (const [behind, request, at, refusedAt] of [
    ['nothing', undefined, 0, 4000],
    ['another create', CREATE, 0, 4000],
    ['a call', DELETE, 500, 2500],
    ['a heartbeat', { kind: 'sync', path: '/' }, 500, 2900],
    ['a late heartbeat', { kind: 'sync', path: '/' }, 2100, 4000],
  ] as const)
    it(`wait ${refusedAt} ms for a store that is only slow, with ${behind} behind the create`, async () => {
      const { clock, sent, gate } = gateWith(
        () => false,
        () => false,
      )
      gate.send(1, CREATE)
      await clock.advance(at)
      if (request) gate.send(2, request)
      await clock.advance(refusedAt - at - 1)
      expect(sent).to.deep.equal([])
      await clock.advance(1)
      expect(sent).to.have.length(request ? 2 : 1)
    })

  it('are dropped when the client leaves, except the close of its session', async () => {
    const { clock, sent, gate } = gateWith(() => false)
    gate.send(1, CREATE)
    gate.send(2, DELETE)
    gate.send(3, { kind: 'closeSession' })
    gate.end()
    await clock.advance(8000)
    expect(sent).to.deep.equal(['closeSession'])
  })

  it('count a path as being deleted until its last delete is answered', () => {
    const { sent, gate } = gateWith(isDeleting => !isDeleting('/b'))
    gate.send(1, DELETE)
    gate.send(2, DELETE)
    gate.answered(1)
    gate.send(3, CREATE)
    expect(sent).not.to.include('create')
    gate.answered(2)
    gate.release()
    expect(sent).to.include('create')
  })
})
