/**
 * How new an answer has to be: `atLeast` and `fresh`. Without them, a read is answered from the replica as it is.
 *
 * - A read is sent right behind a `sync` of its own, so it keeps its place among the calls (C2).
 * - The peer confirms all syncs that wait at the same time with one heartbeat of a quorum. Nothing is logged.
 * - A read whose sync has failed fails, too.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { ResponseAt } from '../../model/messages/response.js'
import { formatZxid, isAfter, MAX_COUNTER, ZERO, type Zxid, zxidFromBigint } from '../../model/zxid.js'
import { replyError } from '../session/reply-error.js'
import type { CallScope, Session } from '../session/session.js'
import { badArguments, type CallOptions } from '../values/client-options.js'

/** Options of a read. */
export interface ReadOptions extends CallOptions {
  /**
   * The answer reflects this transaction: the read waits until this replica has it. Any `zxid` that a client has seen
   * will do, also one of another process. After `timeout` the read rejects with OPERATION_TIMEOUT.
   * @default whatever the replica has, and never less than this session has seen
   */
  readonly atLeast?: bigint | undefined
  /**
   * The answer reflects every write that had returned when the read began, from any client: the read is linearizable.
   * It takes a round trip to the leader, and one of the leader to a quorum.
   * @default false
   */
  readonly fresh?: boolean | undefined
}

export interface Freshness {
  readonly atLeast: Zxid | undefined
  readonly fresh: boolean
}

const ZXID_MAX = (BigInt(MAX_COUNTER) << 32n) | BigInt(MAX_COUNTER)

/** Throws BAD_ARGUMENTS. */
export function freshnessOf({ atLeast, fresh = false }: ReadOptions): Freshness {
  if (atLeast !== undefined && (typeof atLeast !== 'bigint' || atLeast < 0n || atLeast > ZXID_MAX))
    throw badArguments('atLeast must be a zxid: a bigint, as in `stat.mzxid`')
  return { atLeast: atLeast === undefined ? undefined : zxidFromBigint(atLeast), fresh }
}

/** Makes a read whose answer is new enough. `read` may be called several times. */
export function readFreshly<R>(
  session: Session,
  { atLeast, fresh }: Freshness,
  scope: CallScope,
  read: (scope: CallScope) => Promise<R>,
): Promise<R> {
  if (atLeast !== undefined && isAfter(atLeast, session.lastZxidSeen)) session.glance(scope)
  if (atLeast !== undefined && isAfter(atLeast, session.lastZxidSeen)) return readReached(session, atLeast, scope, read)
  return fresh ? readSynced(session, ZERO, scope, read) : read(scope)
}

/** What was committed somewhere is here after one sync. Other zxids are waited for. */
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
      if (error !== BEHIND) throw error
    }
    const pause = new Promise<void>(resolve => session.retryLater(attempt, resolve))
    await session.within(pause, undefined, scope).catch((error: unknown) => {
      if (!hasCode(error, 'CONNECTION_LOSS')) throw error
      const reached = `the replica is at ${formatZxid(session.lastZxidSeen)}, not yet at ${formatZxid(atLeast)}`
      throw new ZooKeeperError('OPERATION_TIMEOUT', `atLeast: ${reached}`, { cause: error })
    })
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
    // Both answers may come in one turn, before a rejection could arrive.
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
