/** Reads the members in zoo.cfg: the peer's listening address, and the option `members`. */

import { type HostAndPort, isWildcard, parseTcpAddress } from '../../../transports/tcp/tcp-address.ts'
import type { JoinOptions } from '../../host/options/join-options.ts'
import { isHostAndPort, isPort, type Member } from '../../model/members/ensemble-config.ts'
import type { MemberOptions } from '../../model/members/member-entries.ts'
import { readMembers, SERVER_FORM } from '../../model/members/server-lines.ts'
import { type CfgValues, given } from './cfg-values.ts'

/** Hosts have no brackets. */
export interface CfgServer extends HostAndPort {
  readonly id: number
  readonly observer: boolean
  readonly clientPort: HostAndPort | undefined
  readonly secureClientPort: HostAndPort | undefined
  readonly entry: MemberOptions
}

/** The prefixes of the keys about members. */
export const MEMBER_KEYS = ['server', 'group', 'weight'] as const

export function readServers(values: CfgValues): CfgServer[] {
  return readMembers(values).map(member => {
    const { id, address, role, clientAddress, secureClientAddress } = member
    if (!/^tcp:.*:\d+$/.test(address)) values.errors.push(`server.${id}=${address} is no ${SERVER_FORM}`)
    return {
      id,
      ...parseAddress(address.replace('tcp://', ''))!,
      observer: role === 'observer',
      clientPort: parseAddress(clientAddress),
      secureClientPort: parseAddress(secureClientAddress),
      entry: entryOf(member),
    }
  })
}

export function addressOf({ host, port }: HostAndPort): string {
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

function parseAddress(text: string | undefined): HostAndPort | undefined {
  if (text === undefined) return undefined
  const colon = text.lastIndexOf(':')
  return { host: text.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(text.slice(colon + 1)) }
}

interface CfgJoin {
  readonly options: JoinOptions
  /** The advertised address. Set only if the ensemble assigns this peer's id. */
  readonly own: HostAndPort | undefined
}

/** Reads the keys for joining an ensemble. @param isListed whether the file has `server.N` lines */
export function readJoin(values: CfgValues, isListed: boolean): CfgJoin {
  const join = values.text('vivarium.join')?.split(/[\s,]+/)
  const expected = values.text('vivarium.bootstrap')
  if (expected !== undefined && !['single', '3', '5', '7'].includes(expected))
    values.errors.push(`vivarium.bootstrap=${expected} must be single, 3, 5 or 7`)
  const bootstrap = expected === undefined || expected === 'single' ? expected : { expect: Number(expected) }
  const options = given({ join, bootstrap, zone: values.text('vivarium.zone') } as const)
  const address = values.text('vivarium.address')
  if (isListed || (join ?? bootstrap) === undefined) {
    if (address !== undefined)
      values.errors.push('vivarium.address needs vivarium.join or vivarium.bootstrap, and no line server.N')
    return { options, own: undefined }
  }
  const own = parseTcpAddress(address ?? '')
  if (own === undefined || isWildcard(own.host))
    values.errors.push('vivarium.address must say where the other peers dial this one, such as tcp://10.0.0.1:2888')
  return { options, own }
}
