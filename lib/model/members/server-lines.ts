/**
 * Reads and writes members in ZooKeeper's format: a configuration file, a `reconfig` request or `/zookeeper/config`.
 *
 * - `server.N=host:port:port[:role][;[[host:]clientPort][;[host:]securePort]]`: peers connect to the first port.
 * - `server.N=scheme://…:role` names a member on a transport other than TCP.
 * - `group.G=N:N:…` and `weight.N=W`: with one of these, every participant is in exactly one group.
 * ZooKeeper: QuorumServer.
 */

import { isPeerId, MAX_PEER_ID, type PeerId } from '../ids.ts'
import { zxidFromBigint, zxidToBigint } from '../zxid.ts'
import { type EnsembleConfig, isPlain, type Member } from './ensemble-config.ts'

export interface ServerLines {
  /** The lines whose key begins with `prefix` and a dot, by the rest of that key. */
  of(prefix: string): Iterable<readonly [key: string, value: string]>
  readonly errors: string[]
  readonly warnings: string[]
}

type IdOf = (text: string) => PeerId | undefined

export const SERVER_FORM = 'host:port:port[:observer][;[host:]clientPort]'
const TCP_SERVER = /^(\[[^\]]+\]|[^:]+):(\d{1,5}):(\d{1,5})(?::(participant|observer))?$/i
const OTHER_SERVER = /^(\w+:\/\/.+):(participant|observer)$/

/** The peer id for a ZooKeeper server id. Server 0 is peer 254, since peer ids start at 1. */
export function peerOf(text: string): PeerId | undefined {
  const id = whole(text) === 0 ? MAX_PEER_ID : whole(text)
  return isPeerId(id) ? id : undefined
}

export function readMembers(lines: ServerLines, idOf: IdOf = peerOf): Member[] {
  const members = new Map<PeerId, Member>()
  for (const [key, value] of lines.of('server')) {
    const [id, server] = [idOf(key), parseServer(value)]
    if (id === undefined || server === undefined) {
      lines.errors.push(`server.${key}=${value} is no ${SERVER_FORM}`)
      continue
    }
    if (members.has(id)) lines.errors.push(`server.${key}: there is a peer ${id} already (server.0 is ${MAX_PEER_ID})`)
    if (Number(key) !== id) lines.warnings.push(`server.${key}: it is peer ${id} here`)
    members.set(id, { id, ...server })
  }
  return withGroupsAndWeights(members, lines, idOf)
}

/** Parses the value of `server.N=`. Undefined if it is malformed. */
export function parseServer(value: string): Omit<Member, 'id'> | undefined {
  const [peers = '', client = '', secure = '', ...more] = value.split(';').map(part => part.trim())
  const [, host, port, electionPort, tcpRole] = TCP_SERVER.exec(peers) ?? []
  const [, address, role = tcpRole] = OTHER_SERVER.exec(peers) ?? []
  const isClient = (text: string) => text === '' || /^(?:(?:\[[^\]]+\]|[^:]+):)?\d{1,5}$/.test(text)
  const withHost = (text: string) => (text.includes(':') ? text : `0.0.0.0:${text}`)
  if ((host ?? address) === undefined || ![client, secure].every(isClient) || more.join('') !== '') return undefined
  return {
    address: address ?? `tcp://${host!.replace(/^\[([^:]+)\]$/, '$1')}:${Number(port)}`,
    role: role?.toLowerCase() === 'observer' ? 'observer' : 'participant',
    ...(Number(electionPort) > 0 && { electionPort: Number(electionPort) }),
    ...(client !== '' && { clientAddress: withHost(client) }),
    ...(secure !== '' && { secureClientAddress: withHost(secure) }),
  }
}

/** Lines `key=value`, without comments. The last of equal keys counts. */
export function linesIn(text: string): ServerLines & { readonly values: ReadonlyMap<string, string> } {
  const values = new Map<string, string>()
  for (const line of text.split(/[\r\n]/)) {
    const [, key = '', value = ''] = /^([^=:\s]*)\s*[=:]?(.*)$/s.exec(line.trim())!
    if (line.trim() !== '' && !/^[#!]/.test(key)) values.set(key, value.trim())
  }
  const of = (prefix: string) =>
    [...values]
      .filter(([key]) => key.startsWith(`${prefix}.`))
      .map(([key, value]) => [key.slice(prefix.length + 1), value] as const)
  return { values, of, errors: [], warnings: [] }
}

/**
 * Parses `/zookeeper/config` of any server, and skips malformed lines. Server ids are not mapped. Of several addresses
 * (`a|b`) the last one counts.
 */
export function readConfigText(text: string): EnsembleConfig {
  const lines = linesIn(text.replace(/^(server\.\d+=).*\|/gm, '$1'))
  const version = /^[\da-f]{1,16}$/.exec(lines.values.get('version') ?? '')?.[0] ?? '0'
  const members = readMembers(lines, whole as IdOf).map(({ electionPort, ...member }) =>
    electionPort === undefined || member.address.endsWith(`:${electionPort}`) ? member : { ...member, electionPort },
  )
  return { version: zxidFromBigint(BigInt(`0x${version}`)), members: members.sort((a, b) => a.id - b.id) }
}

function withGroupsAndWeights(members: ReadonlyMap<PeerId, Member>, lines: ServerLines, idOf: IdOf): Member[] {
  const [groups, weights] = [readGroups(lines, idOf), readWeights(lines, idOf)]
  if (groups.size === 0 && weights.size === 0) return [...members.values()]
  for (const id of new Set([...groups.keys(), ...weights.keys()])) {
    const role = members.get(id)?.role
    if (role === undefined) lines.errors.push(`server ${id} has a group or a weight, but there is no server.${id}`)
    if (role === 'observer')
      lines.warnings.push(`weight.${id}, or group: server ${id} is an observer, and does not count`)
  }
  return [...members.values()].map(member => {
    if (member.role === 'observer') return member
    const group = groups.get(member.id)
    if (group !== undefined) return { ...member, group, weight: weights.get(member.id) ?? 1 }
    lines.errors.push(`server ${member.id} is not in a group`)
    return member
  })
}

function readGroups(lines: ServerLines, idOf: IdOf): ReadonlyMap<PeerId, number> {
  const groups = new Map<PeerId, number>()
  for (const [key, value] of lines.of('group')) {
    const [group, ids] = [whole(key), value.split(':').map(idOf)]
    if (group === undefined || ids.includes(undefined)) {
      lines.errors.push(`group.${key}=${value} is no list of servers such as 1:2:3`)
      continue
    }
    for (const id of ids as PeerId[]) {
      if (groups.has(id)) lines.errors.push(`server ${id} is in multiple groups`)
      groups.set(id, group)
    }
  }
  return groups
}

function readWeights(lines: ServerLines, idOf: IdOf): ReadonlyMap<PeerId, number> {
  const weights = new Map<PeerId, number>()
  for (const [key, value] of lines.of('weight')) {
    const [id, weight] = [idOf(key), whole(value)]
    if (id === undefined || weight === undefined) lines.errors.push(`weight.${key}=${value} is no weight of a server`)
    else weights.set(id, weight)
  }
  return weights
}

function whole(text: string): number | undefined {
  return /^\s*\d{1,9}\s*$/.test(text) ? Number(text) : undefined
}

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

const LOOPBACK = /^(?:localhost$|127\.|\[::1\])/

/** The `host:port` that a client dials. Undefined if the member states none, or one for its own machine only. */
export function clientAddressOf(member: Omit<Member, 'id'>, isSecure: boolean): string | undefined {
  const bound = hostAndPortOf(isSecure ? member.secureClientAddress : member.clientAddress)
  const ofPeer = hostAndPortOf(member.address)?.host
  const host = bound && (isWildcard(bound.host) ? ofPeer : bound.host)
  if (LOOPBACK.test(host ?? '') && !LOOPBACK.test(ofPeer ?? 'localhost')) return undefined
  return host === undefined || isWildcard(host) ? undefined : `${host}:${bound!.port}`
}

export function memberLines(members: readonly Member[]): string[] {
  return [...members.map(serverLine), ...groupAndWeightLines(members)]
}

/**
 * A member without an election port shows its one port twice. With a client address it shows 0 instead, since Java
 * clients learn no address from a line with equal ports. An address without host and port is written unchanged.
 */
function serverLine({ id, address, role, electionPort, clientAddress, secureClientAddress }: Member): string {
  const at = hostAndPortOf(address)
  const second = electionPort ?? ((clientAddress ?? secureClientAddress) === undefined ? at?.port : 0)
  const parts = [`${at === undefined ? address : `${at.host}:${at.port}:${second}`}:${role}`]
  if (secureClientAddress !== undefined) parts.push(clientAddress ?? '', secureClientAddress)
  else if (clientAddress !== undefined) parts.push(clientAddress)
  return `server.${id}=${parts.join(';')}`
}

/** Empty unless the participants differ from the default. */
function groupAndWeightLines(members: readonly Member[]): string[] {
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

/**
 * The text of `/zookeeper/config` in ZooKeeper's format: one line per member, the version last.
 * The text is empty for a standalone peer, unless its log contains a configuration.
 * ZooKeeper: QuorumVerifier.toString.
 */
export function configText({ members, version }: EnsembleConfig): string {
  if (members.length < 2 && version.epoch === 0) return ''
  return [...memberLines(members), `version=${zxidToBigint(version).toString(16)}`].join('\n')
}
