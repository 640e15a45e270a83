/** Writes that make Apache ZooKeeper log every type of txn, and change znodes while it writes its snapshots. */
import { type Client, CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, op, ZooKeeperError } from '../../../lib/index.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { connectAsOwner } from './trees.ts'

export const DAY_MS = 86_400_000
const times = <T>(count: number, make: (index: number) => T) => Array.from({ length: count }, (_, index) => make(index))

/** One znode of each kind, and enough others that a snapshot takes a while. */
export async function furnish(zk: Client): Promise<void> {
  await zk.set('/', Buffer.from('root'))
  for (const path of ['/app', '/app/queue', '/app/limited', '/churn', '/ballast']) await zk.create(path)
  await zk.create('/app/binary', Uint8Array.from(times(70_000, index => index)))
  await zk.create('/app/empty', new Uint8Array(0))
  await zk.create('/app/größe 名', Buffer.from('ü'))
  await zk.create('/app/secret', Buffer.from('s'), { acl: CREATOR_ALL_ACL })
  await zk.create('/app/secret/below', Buffer.from('b'), { acl: CREATOR_ALL_ACL })
  await zk.create('/app/ttl', undefined, { ttl: DAY_MS })
  await zk.create('/app/container', undefined, { container: true })
  await zk.create('/app/container/child')
  const items = await Promise.all(times(20, () => zk.create('/app/queue/item-', undefined, { sequential: true })))
  await Promise.all(items.slice(0, 17).map(path => zk.delete(path)))
  const quota = '/zookeeper/quota/app/limited'
  await zk.create(`${quota}/zookeeper_limits`, Buffer.from('count=5,bytes=-1'), { parents: true })
  await zk.create(`${quota}/zookeeper_stats`, Buffer.from('count=0,bytes=0'))
  await zk.create('/app/limited/a', Buffer.from('abc'))
  await zk.multi(times(1000, index => op.create(`/ballast/${index}`, Buffer.alloc(200, index))))
}

/** Random writes to few paths by one session, which ends with ephemerals. Many are refused, and logged as errors. */
export async function churn(servers: string, seed: number, writes: number): Promise<void> {
  const random = new SeededRandom(seed, 'churn')
  const below = (bound: number) => random.below(bound)
  const path = () => `/churn/${times(1 + below(3), () => below(3)).join('/')}`
  const data = () => Buffer.alloc(below(40), below(256))
  const acl = () => [...OPEN_ACL_UNSAFE, { perms: 1, scheme: 'digest', id: `user${below(10_000)}:hash` }]
  const zk = await connectAsOwner(servers)
  const kinds = [
    () => zk.create(path(), data(), { acl: acl() }),
    () => zk.create(path(), data(), [{ ephemeral: true }, { container: true }, { ttl: DAY_MS }][below(3)]),
    () => zk.create('/churn/lock-', data(), { ephemeral: true, sequential: true }),
    () => zk.delete(path()),
    () => zk.delete(path()),
    () => zk.set(path(), data()),
    () => zk.setAcl(path(), acl()),
    () => zk.multi([op.set('/churn', data()), op.check(path()), op.create(path(), data())]),
    (again = `/ballast/${below(1000)}`) => zk.multi([op.delete(again), op.create(again, data(), { acl: acl() })]),
  ]
  const expected = ['NO_NODE', 'NODE_EXISTS', 'NOT_EMPTY', 'NO_CHILDREN_FOR_EPHEMERALS']
  const lane = async () => {
    while (writes-- > 0)
      await kinds[below(kinds.length)]!().catch((error: unknown) => {
        if (!(error instanceof ZooKeeperError && expected.includes(error.code))) throw error
      })
  }
  await Promise.all(times(16, lane)).finally(() => zk.close())
}
