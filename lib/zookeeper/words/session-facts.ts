/** The facts about a connection and its session, in the order of `cons` and of the AdminServer's `connections`. */
import type { SessionId } from '../../model/ids.js'
import { isAfter, ZERO, type Zxid } from '../../model/zxid.js'
import { shortNameOf } from '../jute/op-codes.js'
import type { ClientConnection } from '../server/client-connection.js'
import type { ServerView } from './server-view.js'

export interface SessionFacts {
  readonly session: SessionId | undefined
  /** ZooKeeper's short name of the last request. Undefined before the first answer. */
  readonly lastOperation: string | undefined
  /** Milliseconds since 1970. */
  readonly establishedAt: number
  readonly timeoutMs: number
  /** Undefined before the first answer with an xid of the client. */
  readonly lastXid: number | undefined
  /** Undefined if the last answer had no zxid. */
  readonly lastZxid: Zxid | undefined
  /** 0 before the first answer. */
  readonly lastAnswerAt: number
  readonly lastLatencyMs: number
  readonly minLatencyMs: number
  readonly averageLatencyMs: number
  readonly maxLatencyMs: number
}

export function sessionFacts(connection: ClientConnection, wallOf: ServerView['wallOf']): SessionFacts {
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
