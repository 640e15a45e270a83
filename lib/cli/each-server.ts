/** For a request that only some servers of an ensemble know. */
import type { Client } from '../client/client.js'
import { except } from '../client/session/reply-error.js'
import { formatServer, isStoreUrl, parseConnectString } from '../zookeeper/client/connect-string.js'
import { openConnection } from '../zookeeper/client/open-connection.js'
import { systemDependencies } from '../zookeeper/client/system-dependencies.js'
import type { Connection } from './command.js'
import { withMembers } from './fleet-connection.js'

type Open = () => Promise<Client>

/** Yields a session at each server that answers, and closes it afterwards. Yields none if there is only one server. */
export async function* sessionAtEachServer(connection: Connection, signal: AbortSignal): AsyncGenerator<Client> {
  const { server, options } = connection.fleet ?? connection
  const pinned = { server, options: { ...options, learnServers: false, signal } }
  const all = await (isStoreUrl(server) ? ofStore(pinned, signal) : ofConnectString(pinned))
  if (all.length === 1) return
  for (const open of all) {
    const zk = await except('CONNECTION_LOSS', open())
    if (zk === undefined) continue
    try {
      yield zk
    } finally {
      await zk.close()
    }
  }
}

/** The last member comes first, because it is the likeliest to have a new release. */
async function ofStore({ server, options }: Connection, signal: AbortSignal): Promise<Open[]> {
  const addresses = await withMembers({ server, options }, signal, async members => members.map(formatServer))
  return addresses.reverse().map(member => () => openConnection(server, { ...options, member }))
}

/** One name may stand for several servers. TLS still verifies the name. */
async function ofConnectString({ server, options }: Connection): Promise<Open[]> {
  const { servers, chroot } = parseConnectString(server)
  const { resolve } = systemDependencies(undefined)
  const all: Open[] = []
  for (const each of servers)
    for (const address of 'host' in each ? await resolve(each.host).catch(() => []) : [])
      all.push(() => openConnection(formatServer(each) + chroot, options, { resolve: async () => [address] }))
  return all
}
