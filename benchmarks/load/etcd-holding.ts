/**
 * Sessions and watches of etcd that stay until the next such job, as holding.ts has them of ZooKeeper's protocol.
 * - A session is a connection with a lease that it keeps alive.
 * - The watches of a server share one of its connections.
 */
import { filledPath } from './fill.ts'
import { field, GrpcConnection, numberField } from './grpc.ts'
import type { Holding } from './holding.ts'

const OPENING = 50
const WATCHES = 1000
/** No lease ends during a measurement. */
const TTL_SECONDS = 3600

export interface EtcdHolding extends Omit<Holding, 'kind'> {
  readonly kind: 'etcdHolding'
}

let held: readonly GrpcConnection[] = []
let leases = 0

/** First releases the sessions and watches of the previous job. */
export async function etcdHolding({ hosts, sessions, watches }: EtcdHolding): Promise<void> {
  for (const connection of held) connection.close()
  const opened: GrpcConnection[] = []
  while (opened.length < sessions) {
    const next = Array.from({ length: Math.min(OPENING, sessions - opened.length) }, (_, at) =>
      openSession(hosts[(opened.length + at) % hosts.length]!),
    )
    opened.push(...(await Promise.all(next)))
  }
  held = opened
  const watching = held.slice(0, hosts.length).map(connection => connection.call('/etcdserverpb.Watch/Watch'))
  for (let first = 0; first < watches; first += WATCHES) {
    const end = Math.min(first + WATCHES, watches)
    for (let index = first; index < end; index++) {
      // `create_request` is 1, and `key` is 1 in it.
      watching[index % watching.length]!.send(field(1, field(1, Buffer.from(filledPath(index)))))
    }
    await Promise.all(watching.map((call, at) => call.answered(Math.ceil((end - at) / watching.length))))
  }
}

async function openSession(host: string): Promise<GrpcConnection> {
  const connection = new GrpcConnection(host)
  const lease = ++leases
  await connection.ask(
    '/etcdserverpb.Lease/LeaseGrant',
    Buffer.concat([numberField(1, TTL_SECONDS), numberField(2, lease)]),
  )
  const alive = connection.call('/etcdserverpb.Lease/LeaseKeepAlive')
  alive.send(numberField(1, lease))
  await alive.answered(1)
  return connection
}
