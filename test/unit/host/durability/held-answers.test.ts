import assert from 'node:assert/strict'
import { HeldAnswers, type Item } from '../../../../lib/host/durability/held-answers.ts'
import { STORE_LATE_MS } from '../../../../lib/host/durability/unstored-writes.ts'
import type { ClientId } from '../../../../lib/model/ids.ts'
import { STORED_PATH } from '../../../../lib/model/messages/peer-paths.ts'
import type { ClientRequest } from '../../../../lib/model/messages/request.ts'
import { DONE, errorResponse, type Response, STORE_REFUSAL } from '../../../../lib/model/messages/response.ts'
import { at, Member } from './member.ts'

const DELETE = { kind: 'delete', path: '/a', version: -1 } as const
const CREATE = {
  kind: 'create',
  path: '/a',
  data: null,
  acl: [],
  mode: { ephemeral: false, sequential: false },
} as const
const EXISTS = errorResponse('NODE_EXISTS')
const client = 1 as ClientId

/** `delivered` has the responses, and the zxid of each event of the store. */
function attached(isEmbedded: boolean) {
  const member = new Member('following')
  const delivered: unknown[] = []
  const deliver = (item: Item) => {
    if (item.kind === 'reply') delivered.push(item.response)
    if (item.kind === 'notify' && item.event.path === STORED_PATH) delivered.push(item.event.zxid)
  }
  const held = new HeldAnswers({ writes: member.writes, clock: member.clock, client, isEmbedded, deliver })
  const offered: ClientRequest[] = []
  const answer = (request: ClientRequest, response: Response): void => {
    const cxid = offered.length + 1
    held.send(cxid, request, sent => offered.push(sent) > 0)
    held.push({ kind: 'reply', client, cxid, zxid: at(1), response })
  }
  return { member, held, delivered, offered, answer }
}

describe("the answers of vivarium's client", () => {
  it('come at once with the zxid that they need, and an event follows', () => {
    const { member, delivered, answer } = attached(true)
    member.apply(1, '/a', 'delete')
    answer(DELETE, DONE)
    member.store(1)
    assert.deepEqual(delivered, [{ kind: 'unstored', needs: at(1), response: DONE }, at(1)])
    assert.equal(member.writes.listeners.size, 0)
  })

  it('need no store after a conflict, with durable: false, or for a state that is stored', () => {
    const { member, delivered, answer } = attached(true)
    member.apply(1, '/a')
    answer(DELETE, errorResponse('BAD_VERSION'))
    answer({ ...CREATE, durable: false }, EXISTS)
    answer({ ...CREATE, path: '/b' }, EXISTS)
    assert.deepEqual(delivered, [errorResponse('BAD_VERSION'), EXISTS, EXISTS])
  })

  it('A20: confirm no state that a snapshot has brought, until the store has the snapshot', () => {
    const { member, delivered, answer } = attached(true)
    member.installSnapshot(7)
    answer(CREATE, EXISTS)
    member.store(7)
    answer(CREATE, EXISTS)
    assert.deepEqual(delivered, [{ kind: 'unstored', needs: at(7), response: EXISTS }, at(7), EXISTS])
  })

  it('are followed by an event also if a remote client has only read', () => {
    const { member, held, delivered } = attached(false)
    member.apply(1, '/a')
    held.watch(at(1))
    member.store(1)
    assert.deepEqual(delivered, [at(1)])
  })
})

describe('the answers of any other client', () => {
  it('wait for the store in their order', () => {
    const { member, delivered, answer } = attached(false)
    member.apply(1, '/a')
    answer(CREATE, EXISTS)
    answer({ kind: 'ping' }, DONE)
    assert.deepEqual(delivered, [])
    member.store(1)
    assert.deepEqual(delivered, [EXISTS, DONE])
  })

  it('say CONNECTION_LOSS when the store is late, which then refuses creates but no delete', async () => {
    const { member, delivered, offered, answer } = attached(false)
    member.apply(1, '/a')
    answer(CREATE, EXISTS)
    await member.clock.advance(STORE_LATE_MS)
    answer({ ...CREATE, path: '/b' }, DONE)
    answer(DELETE, DONE)
    assert.deepEqual(offered, [CREATE, { kind: 'ping' }, DELETE])
    assert.deepEqual(delivered, [errorResponse('CONNECTION_LOSS'), STORE_REFUSAL, errorResponse('CONNECTION_LOSS')])
  })
})
