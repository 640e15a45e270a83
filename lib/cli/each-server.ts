/** For a request that only some servers of an ensemble know. */
import type { Client } from '../client/client.ts'
import { except } from '../client/session/reply-error.ts'
import { formatServer, isStoreUrl, parseConnectString } from '../zookeeper/client/connect-string.ts'
import { openConnection } from '../zookeeper/client/open-connection.ts'
import { systemDependencies } from '../zookeeper/client/system-dependencies.ts'
import type { Endpoint } from '../zookeeper/client/wire-dependencies.ts'
import type { Connection } from './command.ts'
import { withMembers } from './fleet-connection.ts'

interface PinnedServer {
  readonly name: string
  /** Opens a session that never moves to another server. */
  open(): Promise<Client>
}

/** Yields a session at each server that answers, and closes it afterwards. Yields none if there is only one server. */
export async function* sessionAtEachServer(connection: Connection, signal: AbortSignal): AsyncGenerator<Client> {
  const all = await eachServer(connection, signal)
  if (all.length === 1) return
  for (const { open } of all) {
    const zk = await except('CONNECTION_LOSS', open())
    if (zk === undefined) continue
    try {
      yield zk
    } finally {
      await zk.close()
    }
  }
}

/** The servers behind a connect string or a store. A Unix socket has none. */
export function eachServer(connection: Connection, signal: AbortSignal): Promise<PinnedServer[]> {
  const { server, options } = connection.fleet ?? connection
  const pinned = { server, options: { ...options, learnServers: false, signal } }
  return isStoreUrl(server) ? ofStore(pinned, signal) : ofConnectString(pinned)
}

/** Opens a session at the server that `eachServer` has named so. From then on it moves as any session does. */
export async function connectFirstAt(name: string, { server, options }: Connection): Promise<Client> {
  let isOpen = false
  const mayTry = (at: Endpoint) =>
    isOpen || name === formatServer('path' in at ? at : { host: at.address, port: at.port })
  const zk = await openConnection(server, options, { mayTry })
  isOpen = true
  return zk
}

/** The last member comes first, because it is the likeliest to have a new release. */
async function ofStore({ server, options }: Connection, signal: AbortSignal): Promise<PinnedServer[]> {
  const addresses = await withMembers({ server, options }, signal, async members => members.map(formatServer))
  return addresses
    .reverse()
    .map(member => ({ name: member, open: () => openConnection(server, { ...options, member }) }))
}

/** One name may stand for several servers. TLS still verifies the name. */
async function ofConnectString({ server, options }: Connection): Promise<PinnedServer[]> {
  const { servers, chroot } = parseConnectString(server)
  const { resolve } = systemDependencies(undefined)
  const all: PinnedServer[] = []
  for (const each of servers)
    for (const address of 'host' in each ? await resolve(each.host).catch(() => []) : [])
      all.push({
        name: formatServer({ ...each, host: address }),
        open: () => openConnection(formatServer(each) + chroot, options, { resolve: async () => [address] }),
      })
  return all
}
