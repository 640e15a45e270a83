import { expect } from 'chai'
import type { ClientRequest } from '../../../../lib/model/messages/request.js'
import type { Response } from '../../../../lib/model/messages/response.js'
import { zxid } from '../../../../lib/model/zxid.js'
import { OldClient } from '../../../../lib/zookeeper/server/old-client.js'

const whoAmI = (keepsOpen: boolean) => ({ request: { kind: 'whoAmI' } as const, isMarked: true, keepsOpen })
const ping = { request: { kind: 'ping' } as const }
const sync = { request: { kind: 'sync', path: '/' } as const }
const emptyMulti = { request: { kind: 'multi', steps: [] } as const }
const created = (czxid: object) => ({
  kind: 'multi',
  results: [{ kind: 'created', stat: { czxid } }, { kind: 'done' }],
})

describe('the czxid that a client gets in a high epoch', () => {
  const [real, fence] = [zxid(2 ** 28, 7), zxid(1_982_464, 7)]
  const clients: readonly [name: string, sent: readonly { request: ClientRequest }[], czxid: object][] = [
    ['the fence for release 0.2', [whoAmI(false), ping, sync, emptyMulti], fence],
    ['the real one for a later release', [whoAmI(true), sync], real],
    ['the real one for a later release that fences its session', [whoAmI(false), ping, emptyMulti, sync], real],
    ["the real one for ZooKeeper's clients", [sync], real],
  ]
  for (const [name, sent, czxid] of clients)
    it(`is ${name}`, () => {
      const client = new OldClient()
      for (const each of sent) client.observe({ ...each, answer() {} })
      expect(client.adapt(created(real) as unknown as Response)).to.deep.equal(created(czxid))
    })
})
