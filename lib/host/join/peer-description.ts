/** What a peer says of itself to the ensemble: its directory, its zone, and where peers and clients reach it. */
import { hostOf } from '../links/link-errors.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Addresses, PortAddress } from '../running-peer.js'
import type { Applicant } from './messages.js'

/** @param ports the client ports, once they listen. */
export function applicantOf(
  { transport, join }: Pick<ResolvedPeerOptions, 'transport' | 'join'>,
  { id, incarnation }: Pick<Applicant, 'id' | 'incarnation'>,
  { clientPort, secureClientPort }: Addresses = {},
): Applicant {
  const { address } = transport!
  const dialled = ({ host, port }: PortAddress): string => {
    const isWildcard = host === '0.0.0.0' || host === '::'
    const name = isWildcard && address.startsWith('tcp://') ? (hostOf(address) ?? host) : host
    return `${name.includes(':') ? `[${name}]` : name}:${port}`
  }
  return {
    id,
    incarnation,
    address,
    ...(join?.zone !== undefined && { zone: join.zone }),
    ...(clientPort && { clientAddress: dialled(clientPort) }),
    ...(secureClientPort && { secureClientAddress: dialled(secureClientPort) }),
  }
}
