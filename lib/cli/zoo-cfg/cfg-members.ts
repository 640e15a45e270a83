/** Reads the members in zoo.cfg: the peer's listening address, and the option `members`. */
import type { Member } from '../../model/members/ensemble-config.js'
import type { MemberOptions } from '../../model/members/member-entries.js'
import { isHostAndPort, isPort } from '../../model/members/member-rules.js'
import { readMembers, SERVER_FORM } from '../../model/members/server-lines.js'
import { type CfgValues, given } from './cfg-values.js'

interface Place {
  /** Without brackets. */
  readonly host: string
  readonly port: number
}

export interface CfgServer extends Place {
  readonly id: number
  readonly observer: boolean
  readonly clientPort: Place | undefined
  readonly secureClientPort: Place | undefined
  readonly entry: MemberOptions
}

/** The prefixes of the keys about members. */
export const MEMBER_KEYS = ['server', 'group', 'weight'] as const

export function readServers(values: CfgValues): CfgServer[] {
  return readMembers(values).map(member => {
    const { id, address, role, clientAddress, secureClientAddress } = member
    if (!/^tcp:.*:\d+$/.test(address)) values.complaints.push(`server.${id}=${address} is no ${SERVER_FORM}`)
    return {
      id,
      ...placeOf(address.replace('tcp://', ''))!,
      observer: role === 'observer',
      clientPort: placeOf(clientAddress),
      secureClientPort: placeOf(secureClientAddress),
      entry: entryOf(member),
    }
  })
}

export function membersOf(servers: readonly CfgServer[]): Record<number, MemberOptions> {
  return Object.fromEntries(servers.map(({ id, entry }) => [id, entry]))
}

export function addressOf({ host, port }: Place): string {
  return `tcp://${host.includes(':') ? `[${host}]` : host}:${port}`
}

/** The host to bind. To Java, `0.0.0.0` or no host means every address, including IPv6. */
export function listeningHost(host = '0.0.0.0'): string {
  return host === '0.0.0.0' ? '::' : host
}

/** Leaves out ports that cannot be dialled, such as 0. */
function entryOf({ id: _, electionPort, clientAddress, secureClientAddress, ...entry }: Member): MemberOptions {
  return {
    ...entry,
    ...given<Partial<MemberOptions>>({
      electionPort: isPort(electionPort) ? electionPort : undefined,
      clientAddress: isHostAndPort(clientAddress) ? clientAddress : undefined,
      secureClientAddress: isHostAndPort(secureClientAddress) ? secureClientAddress : undefined,
    }),
  }
}

function placeOf(text: string | undefined): Place | undefined {
  if (text === undefined) return undefined
  const colon = text.lastIndexOf(':')
  return { host: text.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(text.slice(colon + 1)) }
}
