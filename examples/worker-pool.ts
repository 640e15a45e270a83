// A pool of workers that share twelve shops. Each shop has one worker, which handles its orders one after another. When
// a worker joins, leaves or dies, only the necessary shops move. Start three: node worker-pool.js 1, and 2, and 3.
// Usage: node worker-pool.js ID [base port]. SIGTERM hands the shops over at once, a crash after 5 s.
import { setTimeout as pause } from 'node:timers/promises'
import { json, op, Peer } from 'vivarium'
import { Partition } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member

const peer = await Peer.open({
  id: Number(id),
  dataDir: ':memory:', // kept while a majority of the workers lives
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const zk = await peer.client({ codec: json, onExpiry: 'renew', sessionTimeoutMs: 5_000 })
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => peer.close())

await new Partition(zk, '/partitions/shops', 12).run(
  async (lease, shop) => {
    const path = `/shops/${shop}`
    await zk.create(path, { orders: 0 }, { parents: true, ifMissing: true })
    while (!lease.signal.aborted) {
      const { value, stat } = await zk.get(path)
      const orders = value.orders + 1
      // Fails if the shop has moved. So no order is handled twice.
      await zk.multi([lease.check(), op.set(path, { orders }, { version: stat.version })])
      console.log(`shop ${shop}: order ${orders}`)
      await pause(500, undefined, { signal: lease.signal })
    }
  },
  { signal: zk.signal, onShares: shops => console.log(`has ${shops.length} shops: ${shops.join(' ')}`) },
)
