/**
 * The read options `atLeast` and `fresh`. Without them, a read gets the replica's current state.
 *
 * - The read is pipelined behind its own `sync`, so it keeps its position among the session's calls (C2).
 * - The peer confirms all pending syncs with one quorum heartbeat. Nothing is logged.
 * - If the sync fails, the read fails.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import { formatZxid, isAfter, MAX_COUNTER, ZERO, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import { replyError } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import type { CallScope } from '../session/session-types.ts'
import { badArguments, type CallOptions } from '../values/client-options.ts'

/** Options of a read. */
export interface ReadOptions extends CallOptions {
  /**
   * The read waits until the replica has applied this transaction. Any `zxid` that a client has seen is valid, also
   * one from another process. After `timeout` the read rejects with OPERATION_TIMEOUT.
   * @default whatever the replica has, and never less than this session has seen
   */
  readonly atLeast?: bigint | undefined
  /**
   * The answer reflects every write that had returned when the read began, from any client: the read is linearizable.
   * It costs one round trip to the leader, and one from the leader to a quorum.
   * @default false
   */
  readonly fresh?: boolean | undefined
}

const ZXID_MAX = (BigInt(MAX_COUNTER) << 32n) | BigInt(MAX_COUNTER)

/** Runs a read that satisfies `atLeast` and `fresh`. `read` may be called several times. Throws BAD_ARGUMENTS. */
export function readFreshly<R>(
  session: Session,
  { atLeast: given, fresh }: ReadOptions,
  scope: CallScope,
  read: (scope: CallScope) => Promise<R>,
): Promise<R> {
  if (given !== undefined && (typeof given !== 'bigint' || given < 0n || given > ZXID_MAX))
    throw badArguments('atLeast must be a zxid: a bigint, as in `stat.mzxid`')
  const atLeast = given === undefined ? undefined : zxidFromBigint(given)
  if (atLeast !== undefined && isAfter(atLeast, session.lastZxidSeen)) session.refreshZxid(scope)
  if (atLeast !== undefined && isAfter(atLeast, session.lastZxidSeen)) return readReached(session, atLeast, scope, read)
  return fresh ? readSynced(session, ZERO, scope, read) : read(scope)
}

/** One sync is enough for a committed zxid. For any other zxid, retries with back-off until the deadline. */
async function readReached<R>(
  session: Session,
  atLeast: Zxid,
  scope: CallScope,
  read: (scope: CallScope) => Promise<R>,
): Promise<R> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await readSynced(session, atLeast, scope, read)
    } catch (error) {
      // The deadline can also pass during a repeated read.
      if (error !== BEHIND) throw attempt > 0 && isAfter(atLeast, session.lastZxidSeen) ? notReached(error) : error
    }
    const pause = new Promise<void>(resolve => session.retryLater(attempt, resolve))
    await session.within(pause, undefined, scope).catch((error: unknown) => {
      throw notReached(error)
    })
  }

  function notReached(error: unknown): unknown {
    if (!hasCode(error, 'CONNECTION_LOSS')) return error
    const reached = `the replica is at ${formatZxid(session.lastZxidSeen)}, not yet at ${formatZxid(atLeast)}`
    return new ZooKeeperError('OPERATION_TIMEOUT', `atLeast: ${reached}`, { cause: error })
  }
}

const BEHIND = new Error('the replica is behind `atLeast`')

function readSynced<R>(
  session: Session,
  atLeast: Zxid,
  scope: CallScope,
  read: (scope: CallScope) => Promise<R>,
): Promise<R> {
  let isSynced = false
  let failure: unknown
  const synced = ({ response }: ResponseAt): void => {
    // Both replies may arrive in one event-loop turn, before a rejection handler could run.
    if (response.kind === 'error') failure = replyError(response, 'sync', undefined)
    else isSynced = true
  }
  session.request({ kind: 'sync', path: '/' }, undefined, scope, synced).catch((error: unknown) => {
    failure = error
  })
  const accept = (zxid: Zxid): void => {
    if (!isSynced) throw failure
    if (isAfter(atLeast, zxid)) throw BEHIND
  }
  return read({ ...scope, accept })
}
