/**
 * Queries servers for their role and zxid with the four-letter word `srvr`. vivarium and Apache ZooKeeper enable it by
 * default. It needs no session, so it works without a quorum.
 */

import { isIP } from 'node:net'
import type { Client } from '../../client/client.ts'
import type { HealthCode } from '../../model/health-causes.ts'
import { clientAddressOf, readConfigText } from '../../model/members/server-lines.ts'
import type { Crash } from '../../model/messages/inspection.ts'
import { waitFor } from '../../platform/waits.ts'
import type { ConnectOptions } from './connect-options.ts'
import { formatServer, isStoreUrl, type Server } from './connect-string.ts'
import { openConnection } from './open-connection.ts'
import type { Endpoint, WireDependencies } from './wire-dependencies.ts'

const ANSWER_LENGTH_MAX = 65_536

export interface MemberStatus {
  readonly server: string
  /** The mode that the server reports, or else `looking`, `unreachable` or `unknown`. */
  readonly role: string
  readonly epoch?: number
  readonly zxid?: bigint
  readonly znodes?: number
  readonly connections?: number
  readonly version?: string | undefined
  readonly problem?: string
  /** The notes of the leader's autopilot. */
  readonly autopilot?: readonly string[]
  /** Only with `asksStop`. Absent for Apache ZooKeeper. */
  readonly safeToStop?: boolean
  readonly whyNotSafeToStop?: string
  /** The member's option `autopilot.stay`. */
  readonly stay?: string
  /** The member's option `service`. */
  readonly service?: string
  /** The codes of `health()` that are about the member's store. Absent if there is none. */
  readonly storeProblems?: readonly string[]
  /** The members that it has seen end without a stop. Absent if there is none. */
  readonly crashes?: readonly Crash[]
}

export interface QueryOptions {
  readonly dependencies: WireDependencies
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /** Also asks whether the member is safe to stop, which takes a second connection. */
  readonly asksStop?: boolean
}

/** One status for each address of the server: a host name may resolve to a whole ensemble. */
export async function queryServer(server: Server, options: QueryOptions): Promise<MemberStatus[]> {
  if ('path' in server) return [await query(server, options)]
  let addresses: readonly string[]
  try {
    addresses = [...new Set(await options.dependencies.resolve(server.host))].sort()
  } catch (error) {
    return [{ server: formatServer(server), role: 'unreachable', problem: (error as Error).message }]
  }
  const all = await Promise.all(addresses.map(address => query({ ...server, address }, options)))
  // A member with IPv4 and IPv6 counts once.
  const family = isIP(addresses.find((_, index) => all[index]!.role !== 'unreachable') ?? addresses[0]!)
  return all.filter((_, index) => isIP(addresses[index]!) === family)
}

/** How many transactions a member lags behind the leader. A serving member has all those of earlier epochs. */
export function lagOf({ zxid, role }: MemberStatus, leader: MemberStatus | undefined): number | undefined {
  if (zxid === undefined || leader?.zxid === undefined) return undefined
  if (zxid >> 32n >= leader.zxid >> 32n) return Math.max(0, Number(leader.zxid - zxid))
  return role === 'read-only' ? undefined : Number(BigInt.asUintN(32, leader.zxid))
}

/**
 * The client address of each member in the text of `/zookeeper/config`. Undefined for a member without one.
 *
 * @example clientAddresses('server.1=zk1:2888:3888:participant;0.0.0.0:2181') // ['zk1:2181']
 */
export function clientAddresses(config: string, isSecure = false): (string | undefined)[] {
  return readConfigText(config).members.map(member => clientAddressOf(member, isSecure))
}

/** Whether the status came from this `host:port`, matched by host name or IP address. */
export function isAt({ server }: MemberStatus, address: string): boolean {
  const [, port, resolved] = /:(\d+) \((\S+)\)$/.exec(server) ?? []
  return [server.split(' ')[0], resolved && formatServer({ host: resolved, port: Number(port) })].includes(address)
}

/** Opens a session with the member that `MemberStatus.server` names. `target` is the argument of `connect`. */
export function connectToMember(target: string, server: string, options: ConnectOptions): Promise<Client> {
  if (isStoreUrl(target)) return openConnection(target, { ...options, member: server })
  // A name may resolve to several members. The address in parentheses picks one, and TLS still checks the name.
  const [, name = server, address] = /^(\S+) \((\S+)\)$/.exec(server) ?? []
  return openConnection(name, options, address === undefined ? {} : { resolve: async () => [address] })
}

/** Apache ZooKeeper gets the bare word only: it may reset a connection with bytes that it has not read. */
async function query(endpoint: Endpoint, options: QueryOptions): Promise<MemberStatus> {
  const status = await ask('srvr', endpoint, options)
  return options.asksStop && status.version?.includes('vivarium') ? ask('srvr stop', endpoint, options) : status
}

function ask(
  word: string,
  endpoint: Endpoint,
  { dependencies, timeoutMs, signal }: QueryOptions,
): Promise<MemberStatus> {
  signal.throwIfAborted()
  let answer = ''
  const statusWith = (problem: string, health?: HealthCode): MemberStatus => ({
    server: formatServer(endpoint),
    ...(answer ? statusIn(answer) : statusOfFailure(problem, health)),
  })
  const atLimit = (limit: string) => statusWith(limit === 'signal' ? 'interrupted' : `no answer within ${timeoutMs} ms`)
  return waitFor(dependencies.clock, { ms: timeoutMs, signal }, atLimit, resolve => {
    const end = (problem: string, health?: HealthCode): void => resolve(statusWith(problem, health))
    const socket = dependencies.dial(endpoint, {
      opened: () => socket.write(Buffer.from(word)),
      data: bytes => {
        answer += Buffer.from(bytes).toString()
        if (answer.length > ANSWER_LENGTH_MAX) end('the answer is too long')
      },
      closed: end,
    })
    return () => socket.close()
  })
}

/** A member whose fleet has no lease gives the reason at its peer port (host/clients/tunnels.ts). */
function statusOfFailure(problem: string, health: HealthCode | undefined): Omit<MemberStatus, 'server'> {
  return health === undefined ? { role: 'unreachable', problem } : { role: 'looking', problem, storeProblems: [health] }
}

function statusIn(answer: string): Omit<MemberStatus, 'server'> {
  const storeProblems = answer.match(/(?<=^Store problem: )[a-z-]+$/gm)
  if (answer.includes('not currently serving')) {
    if (storeProblems === null) return { role: 'looking', problem: 'it has no leader' }
    return { role: 'looking', problem: "no leader can renew the fleet's lease in the store", storeProblems }
  }
  const field = (pattern: RegExp): string | undefined => pattern.exec(answer)?.[1]
  const [role, zxid] = [field(/^Mode: (\S+)/m), field(/^Zxid: (0x[\da-f]+)/m)]
  if (role === undefined || zxid === undefined)
    return { role: 'unknown', problem: `it answers ${JSON.stringify(answer.trim().slice(0, 80))}` }
  const autopilot = answer.match(/(?<=^Autopilot: )\P{Cc}+/gmu)
  const [, verdict, whyNotSafeToStop] = /^Safe to stop: (yes|no)(?:, (\P{Cc}+))?/mu.exec(answer) ?? []
  const stay = field(/^Stay: (\w+)/m)
  const service = field(/^Service: (\P{Cc}+)/mu)
  const crashes = Array.from(
    answer.matchAll(/^Crashed: (\d{1,3}) (\d{1,15}) ([^\s\p{Cc}]+)(?: (\P{Cc}+))?$/gmu),
    ([, id, at, address, service]) => ({ id: Number(id), at: Number(at), address: address!, service }),
  )
  return {
    role,
    epoch: Number(BigInt(zxid) >> 32n),
    zxid: BigInt(zxid),
    znodes: Number(field(/^Node count: (\d+)/m)),
    connections: Number(field(/^Connections: (\d+)/m)),
    version: field(/^Zookeeper version: ([^,\n]+)/m),
    ...(autopilot && { autopilot }),
    ...(verdict && { safeToStop: verdict === 'yes' }),
    ...(stay && { stay }),
    ...(service && { service }),
    ...(storeProblems && { storeProblems }),
    ...(crashes.length > 0 && { crashes }),
    ...(whyNotSafeToStop && { whyNotSafeToStop }),
  }
}
