/**
 * The state of a server that an operator can read, and the statistics that can be reset. Four-letter words and the
 * AdminServer's commands present the same facts in two formats.
 */

import type { LeaderGauges } from '../../host/status/peer-figures.ts'
import type { ServerFacts, ServerLists } from '../../host/status/server-facts.ts'
import type { SessionId } from '../../model/ids.ts'
import { isAfter, ZERO } from '../../model/zxid.ts'
import { shortNameOf } from '../jute/op-codes.ts'
import type { ClientConnection } from '../server/client-connection.ts'
import type { ListeningAddress } from '../server/listening.ts'
import type { Traffic } from '../server/traffic.ts'

export interface ServerView {
  readonly traffic: Traffic
  /** Stored and reported only: there is no trace to switch on. */
  readonly trace: { mask: bigint }
  /** Connections that a limit refused. */
  readonly refused: number
  /** The probability that the throttle drops a new session although it has tokens. */
  readonly dropProbability: number
  /** The addresses of the plain and the TLS client port. */
  readonly address: ListeningAddress | undefined
  readonly secureAddress: ListeningAddress | undefined
  report(): ServerFacts
  readonly lists: ServerLists
  forgetProposalSizes(): void
  connections(): Iterable<ClientConnection>
  readonly outstanding: number
  /** Converts a monotonic time to milliseconds since 1970. */
  wallOf(monotonic: number): number
}

export function resetConnectionStats({ connections }: ServerView): void {
  for (const { traffic } of connections()) traffic.reset()
}

export function resetServerStats({ traffic, forgetProposalSizes }: ServerView): void {
  traffic.reset()
  forgetProposalSizes()
}

export function proposalSizes(leader: LeaderGauges): [last: number, min: number, max: number] {
  return [leader.last_proposal_size, leader.min_proposal_size, leader.max_proposal_size]
}

export function watchersByPath(lists: ServerLists): Map<string, SessionId[]> {
  const watchers = new Map<string, SessionId[]>()
  for (const [session, paths] of lists.watched())
    for (const path of paths) {
      watchers.getOrInsert(path, []).push(session)
    }
  return watchers
}

export function watchCounts(lists: ServerLists) {
  const all = new Set<string>()
  let [connections, watches] = [0, 0]
  for (const [, paths] of lists.watched()) {
    connections += 1
    watches += paths.size
    for (const path of paths) all.add(path)
  }
  return { connections, paths: all.size, watches }
}

/**
 * A connection and its session, for `cons` and `connections`. Times are in ms since 1970.
 * Before the first reply, the fields about the last request are undefined or 0.
 */
export function sessionFacts(connection: ClientConnection, wallOf: ServerView['wallOf']) {
  const { session, traffic, origin, timeoutMs } = connection
  const { last, lastXid, latency } = traffic
  return {
    session,
    lastOperation: last && shortNameOf(last.opCode),
    establishedAt: wallOf(origin.openedAt),
    timeoutMs,
    lastXid,
    lastZxid: last !== undefined && isAfter(last.zxid, ZERO) ? last.zxid : undefined,
    lastAnswerAt: last === undefined ? 0 : wallOf(last.at),
    lastLatencyMs: last === undefined ? 0 : Math.floor(last.at - last.since),
    minLatencyMs: latency.min,
    averageLatencyMs: Math.floor(latency.average),
    maxLatencyMs: latency.max,
  }
}

/** Limit of one answer, in characters. */
const LISTED_MAX = 16 * 1024 * 1024
/** A session's id, with indentation and the punctuation of JSON. */
const SESSION_LENGTH = 24

export const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests'
export const TOO_LONG = `The list would be longer than ${LISTED_MAX} characters`

type Groups = Iterable<readonly [string, Iterable<string>]>
/** By four-letter word. The AdminServer's command has the same name. */
const groupsOf: ReadonlyMap<string, (lists: ServerLists) => Groups> = new Map([
  ['dump', (lists: ServerLists): Groups => lists.ephemerals()],
  ['wchc', (lists: ServerLists): Groups => lists.watched()],
  ['wchp', (lists: ServerLists): Groups => lists.watched()],
])

/**
 * Estimates the length of a list of all ephemerals or watches before its text is built.
 * Such a list can exhaust the memory, and building it blocks all clients.
 */
export function isTooLong(word: string, lists: ServerLists, max: number = LISTED_MAX): boolean {
  const groups = groupsOf.get(word)?.(lists) ?? []
  let length = 0
  for (const [, paths] of groups) {
    length += SESSION_LENGTH
    for (const path of paths) {
      length += SESSION_LENGTH + path.length
      if (length > max) return true
    }
  }
  return length > max
}
