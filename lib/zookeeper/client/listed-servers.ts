/**
 * Discovers the servers of an ensemble by watching `/zookeeper/config`.
 *
 * - Behind a tunnel or NAT, a listed address may lead to another ensemble, which would get the client's credentials.
 *   So by default the list is trusted only once it has named the server that the client is connected to.
 * - A TLS client discovers only TLS ports.
 */

import { CONFIG_PATH, textIn } from '../../client/calls/member-reads.js'
import type { Client } from '../../client/client.js'
import { raw } from '../../client/values/codec.js'
import { MAX_PEER_ID } from '../../model/ids.js'
import type { Member } from '../../model/members/ensemble-config.js'
import { clientAddressOf, hostAndPortOf } from '../../model/members/member-lines.js'
import { isHostAndPort } from '../../model/members/member-rules.js'
import { readConfigText } from '../../model/members/server-lines.js'
import type { WireOptions } from './connect-options.js'
import type { ServerList } from './server-list.js'
import type { Endpoint } from './wire-dependencies.js'

/** Runs until the client closes. @param client without a chroot */
export function learnServers<T>(client: Client<T>, servers: ServerList, options: WireOptions): void {
  if (options.learnServers === false) return
  const isSecure = options.tls !== undefined
  let isTrusted = options.learnServers === true
  const texts = client.withCodec(raw).data$(CONFIG_PATH)
  texts.subscribe({
    next({ value }) {
      const members = readConfigText(textIn(value)).members.slice(0, MAX_PEER_ID)
      isTrusted ||= members.some(member => isAt(member, servers.lastUsed!, isSecure))
      const addresses = members.map(member => clientAddressOf(member, isSecure)).filter(isHostAndPort)
      if (isTrusted) servers.learn(addresses.map(address => serverOf(address)!))
    },
    error: ({ message }: Error) => options.logger.debug('the client learns no more servers', { why: message }),
  })
}

/** A member without a client address is matched by its host. */
function isAt(member: Member, endpoint: Endpoint, isSecure: boolean): boolean {
  const stated = serverOf(clientAddressOf(member, isSecure))
  const host = (stated ?? serverOf(member.address))?.host.toLowerCase()
  if ('path' in endpoint || (stated !== undefined && stated.port !== endpoint.port)) return false
  return host === endpoint.host.toLowerCase() || endpoint.address === (host === 'localhost' ? '127.0.0.1' : host)
}

function serverOf(address: string | undefined) {
  const at = hostAndPortOf(address)
  return at && { host: at.host.replace(/^\[|\]$/g, ''), port: at.port }
}
