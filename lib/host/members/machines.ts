/**
 * Which members run on one machine, and so read one clock (C32).
 * - The name of a node decides. Members of different nodes may share a host, such as that of a proxy.
 * - A member without that name is on the machine of any other member at its host.
 * - No name is resolved. So a machine with several addresses, or with containers, counts several times.
 */
import type { PeerId } from '../../model/ids.ts'
import { hostAndPortOf, isWildcard } from '../../model/members/server-lines.ts'
import { formatAddress, parseAddress } from '../../model/tree/ip-address.ts'

export interface Location {
  readonly id: PeerId
  readonly node: string | undefined
  readonly address: string | undefined
}

/** Gives members of one machine the same text. A member whose machine is unknown shares it with no other. */
export function machinesOf(members: readonly Location[]): ReadonlyMap<PeerId, string> {
  const located = members.map(({ id, node, address = '' }) => ({ id, node, host: hostIn(address) }))
  const nodeAt = new Map<string, string>()
  for (const { node, host } of located) if (node !== undefined && host !== undefined) nodeAt.set(host, node)
  return new Map(
    located.map(({ id, host, node = host && nodeAt.get(host) }) => {
      if (node !== undefined) return [id, `node ${node}`]
      return [id, host === undefined ? `member ${id}` : `host ${host}`]
    }),
  )
}

/** An address with a path has none: another transport may name a broker there, which all machines share. */
function hostIn(address: string): string | undefined {
  if (address.startsWith('ipc://')) return 'ipc://'
  const host = hostAndPortOf(address)?.host
  if (host === undefined || isWildcard(host)) return undefined
  const bytes = host.startsWith('[') ? parseAddress(host.slice(1, -1)) : undefined
  return bytes === undefined ? host.toLowerCase() : formatAddress(bytes)
}
