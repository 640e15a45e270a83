/**
 * Validates a reconfiguration, sends it, and waits until it is complete.
 *
 * - The request is sent once. If it is refused, the client reads the member list to explain why.
 * - The reply to a change of voters comes during the joint configuration. The call waits until that has ended.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { isPeerId, MAX_PEER_ID, type PeerId } from '../../model/ids.js'
import { type MemberEntries, readEntries } from '../../model/members/member-entries.js'
import type { LoggedList, MemberChange } from '../../model/members/member-list.js'
import { isAfter, type Zxid, zxidFromBigint } from '../../model/zxid.js'
import { unexpectedReply } from '../session/reply-error.js'
import type { CallScope, Session } from '../session/session.js'
import { badArguments, type CallOptions, callNames, checkCallOptions } from '../values/client-options.js'
import { readList } from './member-reads.js'
import { explainRefusal } from './reconfig-refusal.js'

/** What `reconfigure` takes. Without `join`, `leave` and `members`, the same members get a new version. */
export interface ReconfigureOptions extends CallOptions {
  /** New members by id. An entry replaces the one with the same id. @default none */
  readonly join?: MemberEntries | undefined
  /** The ids of members to remove, applied before `join`. An unknown id is ignored. @default none */
  readonly leave?: readonly number[] | undefined
  /** The whole new list. Excludes `join` and `leave`. */
  readonly members?: MemberEntries | undefined
  /** The version that the current list must have. @default any */
  readonly version?: bigint | undefined
}

/** @throws BAD_ARGUMENTS with all validation errors */
export function readChange(options: ReconfigureOptions): MemberChange {
  if (!isPlainObject(options)) throw badArguments('reconfigure takes an object, such as { leave: [3] }')
  const { join, leave, members, version, ...call } = options
  checkCallOptions(call, callNames)
  const complaints: string[] = []
  const entries = (given: MemberEntries | undefined, name: string) => {
    if (isPlainObject(given)) return { [name]: readEntries(given!, name, complaints) }
    if (given !== undefined) complaints.push(`${name} must be an object by id, such as { 4: 'tcp://10.0.0.4:2888' }`)
    return {}
  }
  const listed = { ...entries(join, 'join'), ...entries(members, 'members') }
  if (leave !== undefined && !(Array.isArray(leave) && [...leave].every(isPeerId)))
    complaints.push(`leave must be an array of ids from 1 to ${MAX_PEER_ID}`)
  if (members !== undefined && (join ?? leave) !== undefined) complaints.push('members excludes join and leave')
  if (version !== undefined && !(typeof version === 'bigint' && BigInt.asUintN(63, version) === version))
    complaints.push('version must be the version of a member list, a bigint')
  if (complaints.length > 0) throw badArguments(`reconfigure: ${complaints.join('; ')}`)
  return {
    ...listed,
    ...(leave !== undefined && { leave: [...new Set(leave as PeerId[])] }),
    ...(version !== undefined && { version: zxidFromBigint(version) }),
    source: 'options',
  }
}

/** Resolves with the resulting member list, or a later one. */
export async function changeMembers(session: Session, change: MemberChange, scope: CallScope): Promise<LoggedList> {
  const response = await session
    .request({ kind: 'reconfig', change }, undefined, scope, ({ response }) => response)
    .catch((error: unknown) => {
      throw hasCode(error, 'UNIMPLEMENTED') ? explainRefusal('UNIMPLEMENTED', change, undefined) : error
    })
  if (response.kind === 'error') {
    // Report the refusal even if the list cannot be read.
    throw explainRefusal(response.code, change, await readList(session, scope).catch(() => undefined))
  }
  if (response.kind !== 'data') throw unexpectedReply(response.kind, 'reconfig')
  return inEffect(session, response.stat.mzxid, scope).catch((cause: ZooKeeperError) => {
    const message = 'reconfigure: the change is committed, but may not be complete; keep the former members running'
    throw new ZooKeeperError(cause.code, message, { outcome: 'unknown', cause })
  })
}

async function inEffect(session: Session, version: Zxid, scope: CallScope): Promise<LoggedList> {
  for (let attempt = 0; ; attempt++) {
    try {
      if (attempt > 0) await session.request({ kind: 'sync', path: '/' }, undefined, scope, () => undefined)
      const list = await readList(session, scope)
      if (list.former === undefined || isAfter(list.version, version)) return list
    } catch (error) {
      // A removed leader hands over its leadership, which drops the connections.
      if (!hasCode(error, 'CONNECTION_LOSS')) throw error
    }
    if (attempt > 0)
      await session.within(new Promise<void>(resolve => session.retryLater(attempt, resolve)), 'reconfigure', scope)
  }
}

/** A `Map` or an array would pass for an empty change. */
function isPlainObject(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object Object]'
}
