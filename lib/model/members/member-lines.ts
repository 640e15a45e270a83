/**
 * Writes members in ZooKeeper's format: `server.N=host:port:port:role;client;secureClient`, `group.G=…`, `weight.N=…`.
 * - A member without an election port shows its one port twice. With a client address it shows 0 instead, since Java
 *   clients learn no address from a line with equal ports.
 * - An address without host and port (a pipe, a name in memory) is written unchanged.
 * Used for `/zookeeper/config` and for requests to Apache ZooKeeper. server-lines.ts reads the same format.
 */
import type { Member } from './ensemble-config.js'
import { isPlain } from './member-rules.js'

export interface HostAndPort {
  /** An IPv6 address has its brackets. */
  readonly host: string
  readonly port: number
}

/** @example hostAndPortOf('tcp://[::1]:2888') // { host: '[::1]', port: 2888 }, also without the scheme */
export function hostAndPortOf(address: string | undefined): HostAndPort | undefined {
  const [, host, port] = /^(?:\w+:\/\/)?(\[[^\]]+\]|[^:/[\]]+):(\d+)$/.exec(address ?? '') ?? []
  return host === undefined ? undefined : { host, port: Number(port) }
}

export function isWildcard(host: string): boolean {
  return /^[[\]0.:]+$/.test(host)
}

/** The `host:port` that a client dials. Undefined if the member states none. */
export function clientAddressOf(member: Omit<Member, 'id'>, isSecure: boolean): string | undefined {
  const bound = hostAndPortOf(isSecure ? member.secureClientAddress : member.clientAddress)
  const host = bound && (isWildcard(bound.host) ? hostAndPortOf(member.address)?.host : bound.host)
  return host === undefined || isWildcard(host) ? undefined : `${host}:${bound!.port}`
}

export function memberLines(members: readonly Member[]): string[] {
  return [...members.map(serverLine), ...shareLines(members)]
}

function serverLine({ id, address, role, electionPort, clientAddress, secureClientAddress }: Member): string {
  const at = hostAndPortOf(address)
  const second = electionPort ?? ((clientAddress ?? secureClientAddress) === undefined ? at?.port : 0)
  const parts = [`${at === undefined ? address : `${at.host}:${at.port}:${second}`}:${role}`]
  if (secureClientAddress !== undefined) parts.push(clientAddress ?? '', secureClientAddress)
  else if (clientAddress !== undefined) parts.push(clientAddress)
  return `server.${id}=${parts.join(';')}`
}

/** Groups and weights, only if the participants differ from the default. */
function shareLines(members: readonly Member[]): string[] {
  const participants = members.filter(({ role }) => role === 'participant')
  if (participants.every(isPlain)) return []
  const groups = [...new Set(participants.map(({ group = 1 }) => group))].sort((a, b) => a - b)
  return [
    ...groups.map(each => {
      const ids = participants.filter(({ group = 1 }) => group === each).map(({ id }) => id)
      return `group.${each}=${ids.join(':')}`
    }),
    ...participants.map(({ id, weight = 1 }) => `weight.${id}=${weight}`),
  ]
}
