/** The implementation of `connect`: validates the options and opens a client over an `EnsembleChannel`. */

import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../../client/channel/channel.js'
import { type Client, openResolved } from '../../client/client.js'
import { isFinal } from '../../client/session/session-end.js'
import { ZooKeeperError } from '../../model/errors.js'
import { readableByJava } from '../../model/tree/znode-data.js'
import type { ClientClock } from '../../platform/clock.js'
import { type ConnectOptions, resolveConnectOptions, type WireOptions } from './connect-options.js'
import { learnServers, ServerList } from './server-list.js'
import type { ClientState } from './server-search.js'
import { SessionLease } from './session-lease.js'
import { systemDependencies } from './system-dependencies.js'
import { WireAttachment } from './wire-attachment.js'
import type { WireDependencies } from './wire-dependencies.js'

/** @param given overrides for the Node.js dependencies */
export async function openConnection<T = Uint8Array>(
  servers: string,
  options: ConnectOptions<T>,
  given: Partial<WireDependencies> = {},
): Promise<Client<T>> {
  const { client, wire } = resolveConnectOptions(servers, options)
  const deps = { ...systemDependencies(wire.tls, wire.logger), ...given }
  const channel = new EnsembleChannel(wire, deps)
  const opening = openResolved(channel, { ...client, chroot: '/' }, deps.random, wire.connectTimeoutMs)
  const whole = await opening.catch((error: ZooKeeperError) => {
    throw isFinal(error.code) ? new ZooKeeperError(error.code, `opening a client: ${channel.servers.failures}`) : error
  })
  learnServers(whole, channel.servers, wire)
  return whole.chroot(client.chroot)
}

/** The channel from one client to the client ports of an ensemble, vivarium or Apache ZooKeeper. */
class EnsembleChannel implements Channel {
  readonly transfersData = true
  readonly mayLackZxidChecks = true
  readonly dataBytesMax: number
  readonly watchPathsMax: number
  readonly clock: ClientClock
  readonly warn: Channel['warn']
  readonly servers: ServerList
  readonly #state: ClientState

  constructor(options: WireOptions, deps: WireDependencies) {
    this.dataBytesMax = readableByJava(options.frameBytesMax)
    // Per UTF-16 unit: up to three bytes, plus two for the length prefix of the shortest path (two units).
    this.watchPathsMax = Math.floor(this.dataBytesMax / 5)
    this.clock = deps.clock
    this.warn = options.logger.warn
    this.servers = new ServerList(options.servers, deps)
    this.#state = { options, deps, servers: this.servers, lease: new SessionLease(deps.clock) }
  }

  blockingCause(): string {
    return `no server answers: ${this.servers.failures}`
  }

  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    return new WireAttachment(this.#state, options, receiver)
  }
}
