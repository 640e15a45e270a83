/** The implementation of `connect`: validates the options and opens a client over an `EnsembleChannel`. */
import { type Client, openResolved } from '../../client/client.js'
import { isFinal } from '../../client/session/session-end.js'
import { ZooKeeperError } from '../../model/errors.js'
import { type ConnectOptions, resolveConnectOptions } from './connect-options.js'
import { EnsembleChannel } from './ensemble-channel.js'
import { learnServers } from './listed-servers.js'
import { systemPorts } from './system-dependencies.js'
import type { WirePorts } from './wire-dependencies.js'

/** @param given overrides for the Node.js dependencies */
export async function openConnection<T = Uint8Array>(
  servers: string,
  options: ConnectOptions<T>,
  given: Partial<WirePorts> = {},
): Promise<Client<T>> {
  const { client, wire } = resolveConnectOptions(servers, options)
  const ports = { ...systemPorts(wire.tls), ...given }
  const channel = new EnsembleChannel(wire, ports)
  const opening = openResolved(channel, { ...client, chroot: '/' }, ports.random, wire.connectTimeoutMs)
  const whole = await opening.catch((error: ZooKeeperError) => {
    throw isFinal(error.code) ? new ZooKeeperError(error.code, `opening a client: ${channel.failures}`) : error
  })
  learnServers(whole, channel.servers, wire)
  return whole.chroot(client.chroot)
}
