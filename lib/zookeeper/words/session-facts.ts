/** The facts about a connection and its session, in the order of `cons` and of the AdminServer's `connections`. */
import { isAfter, ZERO } from '../../model/zxid.js'
import { shortNameOf } from '../jute/op-codes.js'
import type { ClientConnection } from '../server/client-connection.js'
import type { ServerView } from './server-view.js'

/** Times are in ms since 1970. Before the first reply, the `last…` fields are undefined or 0. */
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
