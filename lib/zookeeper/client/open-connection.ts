/** The implementation of `connect`: validates the options, and opens a client of the servers or of a store's fleet. */

import { hostname } from 'node:os'
import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { serviceAuthor } from '../../model/author.ts'
import { warnIfDisconnected } from '../../platform/stopping/cluster-worker.ts'
import type { Store } from '../../store/store.ts'
import { type ConnectOptions, namesStore, resolveConnectOptions } from './connect-options.ts'
import { openEnsembleClient } from './ensemble-channel.ts'
import type { FleetDependencies } from './fleet/open-fleet.ts'
import { learnServers, ServerList } from './server-list.ts'
import { SessionLease } from './session-lease.ts'
import { systemDependencies } from './system-dependencies.ts'
import type { WireDependencies } from './wire-dependencies.ts'

/** @param given overrides for the Node.js dependencies */
export async function openConnection<T = Uint8Array>(
  target: string | Store,
  options: ConnectOptions<T>,
  given: Partial<WireDependencies> & Pick<FleetDependencies, 'stopping' | 'lastList'> = {},
): Promise<Client<T>> {
  if (namesStore(target))
    return (await import('./fleet/open-fleet.ts')).openFleetConnection(target, options, { host: hostname(), ...given })
  const { client, wire } = resolveConnectOptions(target, options)
  const deps = { ...systemDependencies(wire.tls, wire.logger), ...given }
  const servers = new ServerList(wire.servers, deps)
  const author = client.author ?? (client.service && serviceAuthor(client.service, hostname()))
  const whole = await openEnsembleClient(
    { options: wire, deps, servers, lease: new SessionLease(deps.clock) },
    { ...client, author },
  )
  learnServers(whole, servers, wire)
  return whole.chroot(client.chroot)
}

/** Adds the warning for a disconnected worker of node:cluster, which `start` gives by itself. */
export async function openForApplication<T>(target: string | Store, options: ConnectOptions<T>): Promise<Client<T>> {
  const zk = await openConnection(target, options)
  const internals = internalsOf(zk)
  internals.onClosed(warnIfDisconnected('zk', internals.clock, message => internals.warn(message, {})))
  return zk
}
