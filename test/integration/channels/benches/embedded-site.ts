/**
 * Peers in this process, on its main thread or on worker threads, linked by TCP through a proxy.
 * A private route is an observer: the ensemble does not miss it while it is cut off.
 */
import { Peer } from '../../../../lib/index.ts'
import { tcp } from '../../../../transports/tcp/index.ts'
import { FaultRandom } from '../../../faults/fault-random.ts'
import { proxied } from '../../../faults/network/proxy.ts'
import { Pool } from './pool.ts'
import { PEER_OPTIONS, type PrivateRoute, type Site } from './site.ts'

const VOTERS = 3
const OBSERVERS = 6

export async function embeddedSite(channel: 'in process' | 'thread'): Promise<Site> {
  const network = await proxied(VOTERS + OBSERVERS, new FaultRandom(1, 'proxy'))
  const ids = network.addresses.map((_, index) => index + 1)
  const members = Object.fromEntries(
    ids.map(id => [
      id,
      { address: network.addresses[id - 1]!, role: id > VOTERS ? 'observer' : 'participant' } as const,
    ]),
  )
  const peers = await Promise.all(
    ids.map(id =>
      Peer.open({ ...PEER_OPTIONS, id, members, thread: channel === 'thread', transport: tcp(network.listen(id)) }),
    ),
  )
  await Promise.all(peers.map(peer => peer.serving({ timeout: 60_000 })))

  const observers = new Pool(ids.slice(VOTERS))
  const directions = ids.flatMap(from => ids.map(to => [from, to] as const))
  const cutOff = new Set<number>()
  const applyCuts = () => void network.cut(directions.filter(ends => ends.some(id => cutOff.has(id))))
  const privateRoute = (id: number): PrivateRoute => ({
    client: options => peers[id - 1]!.client(options),
    cut() {
      cutOff.add(id)
      applyCuts()
    },
    heal() {
      cutOff.delete(id)
      applyCuts()
    },
    release: async () => observers.giveBack(id),
  })
  return {
    channel,
    shortSessionMs: 3000,
    route: id => peers[id - 1]!,
    privateRoutes: async ({ length }) => (await observers.borrow(length)).map(privateRoute),
    async close() {
      await Promise.all(peers.map(peer => peer.close()))
      await network.close()
    },
  }
}
