import { mock } from 'node:test'
import { expect } from 'chai'
import { Peer, sharedMap } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'

describe('members in one thread', () => {
  afterEach(() => mock.timers.reset())

  it('count as one clock, so they follow a fake Date at once', async () => {
    const [network, members] = [memoryNetwork(), { 1: 'memory://1', 2: 'memory://2', 3: 'memory://3' }]
    const open = (id: number) =>
      Peer.open({ id, members, dataDir: ':memory:', transport: memory({ network, name: `${id}` }) })
    const peers = await Promise.all([1, 2, 3].map(open))
    try {
      const clients = await Promise.all(peers.map(peer => peer.client()))
      const codes = await sharedMap(clients[0]!, '/codes', { ttl: 600_000 })
      for (const zk of clients) await zk.sync('/')
      await codes.set('code', 1)
      mock.timers.enable({ apis: ['Date'], now: Date.now() + 601_000 })
      expect(codes.has('code')).to.equal(false)
    } finally {
      mock.timers.reset()
      await Promise.all(peers.map(peer => peer.close()))
    }
  })
})
