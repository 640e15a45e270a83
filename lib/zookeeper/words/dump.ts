/**
 * The lines of `dump`: sessions, ephemerals by owner, and connections.
 * The leader lists when each session expires. Other peers know only the timeouts.
 * ZooKeeper: SessionTrackerImpl and LearnerSessionTracker, ExpiryQueue.
 */

import type { ServerLists } from '../../host/status/server-facts.js'
import type { ClientConnection } from '../server/client-connection.js'
import type { ServerView } from './server-view.js'
import { dated, hexOf, indented } from './word-text.js'

export function dumped({ lists, connections, wallOf }: ServerView): string[] {
  const owners = [...lists.ephemerals()]
  const deadlines = lists.deadlines()
  return [
    'SessionTracker dump:',
    ...(deadlines === undefined
      ? timeouts(lists)
      : sets(
          'Session',
          [...deadlines].map(([at, sessions]) => [wallOf(at), [...sessions].map(hexOf)]),
        )),
    'ephemeral nodes dump:',
    `Sessions with Ephemerals (${owners.length}):`,
    ...owners.flatMap(([session, paths]) => [`${hexOf(session)}:`, ...[...paths].sort().map(indented)]),
    'Connections dump:',
    ...sets('Connections', [...bySecond(connections(), wallOf)]),
  ]
}

function timeouts(lists: ServerLists): string[] {
  const sessions = [...lists.sessions()].map(({ session, timeoutMs }) => `${hexOf(session)}\t${timeoutMs}ms`)
  return [`Global Sessions(${sessions.length}):`, ...sessions.sort()]
}

function sets(of: string, all: readonly (readonly [wallMs: number, members: readonly string[]])[]): string[] {
  const count = all.reduce((sum, [, members]) => sum + members.length, 0)
  return [
    `${of} Sets (${all.length})/(${count}):`,
    ...[...all]
      .sort(([a], [b]) => a - b)
      .flatMap(([at, members]) => [`${members.length} expire at ${dated(at)}:`, ...members.map(indented)]),
  ]
}

function bySecond(connections: Iterable<ClientConnection>, wallOf: ServerView['wallOf']): Map<number, string[]> {
  const seconds = new Map<number, string[]>()
  for (const { origin, session, endsAt } of connections) {
    const second = Math.ceil(wallOf(endsAt) / 1000) * 1000
    const ending = seconds.get(second) ?? []
    seconds.set(second, ending)
    ending.push(`ip: /${origin.remote} sessionId: ${session === undefined ? '0x0' : hexOf(session)}`)
  }
  return seconds
}
