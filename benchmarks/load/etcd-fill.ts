/** Creates many keys of etcd, with the same names and bytes as the znodes of fill.ts. */
import { type Fill, filledPath } from './fill.ts'
import { field, GrpcConnection } from './grpc.ts'
import { valueAt } from './values.ts'

/** The most operations that etcd takes in one transaction by default. */
const PER_TRANSACTION = 128
const LANES = 16

export interface EtcdFill extends Omit<Fill, 'kind'> {
  readonly kind: 'etcdFill'
}

export async function etcdFill({ hosts, from, to }: EtcdFill): Promise<void> {
  const connections = hosts.map(host => new GrpcConnection(host))
  let next = from
  const lane = async (_: unknown, at: number): Promise<void> => {
    while (next < to) {
      const first = next
      next = Math.min(first + PER_TRANSACTION, to)
      const puts = Array.from({ length: next - first }, (_, index) => {
        const value = field(2, valueAt(100, first + index))
        const put = Buffer.concat([field(1, Buffer.from(filledPath(first + index))), value])
        // A transaction without conditions: `success` is 2, and `request_put` is 2 in each of its operations.
        return field(2, field(2, put))
      })
      await connections[at % hosts.length]!.ask('/etcdserverpb.KV/Txn', Buffer.concat(puts))
    }
  }
  await Promise.all(Array.from({ length: LANES }, lane))
  for (const connection of connections) connection.close()
}
