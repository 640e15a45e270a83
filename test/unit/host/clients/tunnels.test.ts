import { expect } from 'chai'
import { Tunnels } from '../../../../lib/host/clients/tunnels.ts'
import type { JoinRequestHandler } from '../../../../lib/host/links/link-handshake.ts'
import type { PeerHost } from '../../../../lib/host/peer-host.ts'
import { blockingCause, type HealthCause } from '../../../../lib/model/health-causes.ts'
import { bootstrapIdField } from '../../../../lib/model/members/lineage.ts'
import { refusalIn } from '../../../../lib/platform/transport/handshake.ts'
import type { Connection, ConnectionHandlers } from '../../../../lib/platform/transport/transport.ts'
import { encodeTunnelHello } from '../../../../lib/platform/transport/tunnel.ts'
import { dialMember } from '../../../../lib/zookeeper/client/fleet/dial-member.ts'
import { turns } from '../../../support/until.ts'

describe('a member with clients at its peer port', () => {
  const hello = encodeTunnelHello('own')
  const timers = new Map<number, () => void>()
  let answer: JoinRequestHandler
  let tunnels: Tunnels
  let missingLease: { cause?: HealthCause }

  beforeEach(() => {
    missingLease = {}
    const schedule = (ms: number, callback: () => void) => {
      timers.set(ms, callback)
      return () => timers.delete(ms)
    }
    const host = {
      store: { missingLease },
      options: { clock: { schedule } },
      core: { status: { appliedList: bootstrapIdField('own') } },
      links: { answerTunnels: (given: JoinRequestHandler) => (answer = given) },
    }
    const server = { accept: () => ({ frame() {}, drained() {}, closed() {} }), async close() {} }
    tunnels = new Tunnels(host as unknown as PeerHost, async () => server)
    return tunnels.open()
  })

  async function client() {
    const sent: Uint8Array[] = []
    const connection = { send: (parts: Uint8Array[]) => sent.push(...parts), close() {} }
    const handlers = answer(connection as unknown as Connection, hello)
    await turns(1)
    return { sent, close: () => handlers.closed(undefined) }
  }

  it('A40: asks them to move, takes no new one, and stops when the last has left', async () => {
    const [first, second] = [await client(), await client()]
    const moved = tunnels.drain(2000)
    expect(first.sent).to.eql([hello, new Uint8Array()])
    first.close()
    expect(refusalIn((await client()).sent[0]!)).to.include('it is stopping')
    expect(timers.size).to.equal(1)
    second.close()
    await moved
    expect(timers.size).to.equal(0)
  })

  it('refuses a client with the reason while the store keeps the fleet from its lease', async () => {
    missingLease.cause = blockingCause('store-unavailable', 'the database is down')
    const { sent } = await client()
    expect(refusalIn(sent[0]!)).to.include('(store-unavailable): the database is down')
    const ends: unknown[] = []
    const start = ({ frame }: ConnectionHandlers) => sent.map(bytes => frame(bytes))
    const transport = { dial: async () => ({ start, send() {}, destroy() {} }) as unknown as Connection }
    const handlers = { opened() {}, data() {}, closed: (...end: unknown[]) => ends.push(end) }
    dialMember(transport, { address: 'a', bootstrapId: undefined }, handlers)
    await turns(1)
    expect(ends).to.eql([['it does not serve (store-unavailable): the database is down', 'store-unavailable']])
  })

  it('waits 1 s for a frozen client, and only once in a leave and its close', async () => {
    await client()
    const moved = tunnels.drain(2000)
    timers.get(1000)!()
    await Promise.all([moved, tunnels.drain(2000)])
    expect(timers.size).to.equal(0)
  })
})
