/**
 * Validates a reconfiguration, sends it, and waits until it is complete.
 *
 * - The request is sent once. If it is refused, the client reads the member list to explain why.
 * - The reply to a change of voters comes during the joint configuration. The call waits until that has ended.
 */
import { type ErrorCode, hasCode, ZooKeeperError } from '../../model/errors.ts'
import { isPeerId, MAX_PEER_ID, type PeerId } from '../../model/ids.ts'
import { changedMembers, memberChangeErrors } from '../../model/members/changed-members.ts'
import { type EnsembleConfig, votersOf } from '../../model/members/ensemble-config.ts'
import { type MemberEntries, readEntries } from '../../model/members/member-entries.ts'
import type { DynamicConfig, MemberChange } from '../../model/members/member-list.ts'
import { formatZxid, isAfter, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import { unexpectedReply } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import type { CallScope } from '../session/session-types.ts'
import { badArguments, type CallOptions, callNames, checkCallOptions } from '../values/client-options.ts'
import { readList } from './member-reads.ts'

/**
 * What `reconfigure` takes. Without `join`, `leave` and `members`, the same members get a new version.
 *
 * - The ids in `leave` leave before the others join, and an unknown one is ignored.
 * - A leader that loses its vote completes the change, and then hands over. No other change causes an election.
 * - A new `address` changes where the others dial. Restart the member to make it listen there.
 * - A list that is not logged has the version `0n`. A change fires the watches of `/zookeeper/config` once.
 * - On Apache ZooKeeper, each entry needs a `tcp://` address and an `electionPort`, and in `join` a `clientAddress`.
 *
 * The leader checks in ZooKeeper's order: RECONFIG_DISABLED, UNIMPLEMENTED (a standalone peer), RECONFIG_IN_PROGRESS,
 * BAD_VERSION, BAD_ARGUMENTS (an address is taken or of another transport, or the voters or groups are invalid),
 * NEW_CONFIG_NO_QUORUM, NO_AUTH. By default only `super` has the permission.
 */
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
  const errors: string[] = []
  const entries = (given: MemberEntries | undefined, name: string) => {
    if (isPlainObject(given)) return { [name]: readEntries(given!, name, errors) }
    if (given !== undefined) errors.push(`${name} must be an object by id, such as { 4: 'tcp://10.0.0.4:2888' }`)
    return {}
  }
  const listed = { ...entries(join, 'join'), ...entries(members, 'members') }
  if (leave !== undefined && !(Array.isArray(leave) && [...leave].every(isPeerId)))
    errors.push(`leave must be an array of ids from 1 to ${MAX_PEER_ID}`)
  if (members !== undefined && (join ?? leave) !== undefined) errors.push('members excludes join and leave')
  if (version !== undefined && !(typeof version === 'bigint' && BigInt.asUintN(63, version) === version))
    errors.push('version must be the version of a member list, a bigint')
  if (errors.length > 0) throw badArguments(`reconfigure: ${errors.join('; ')}`)
  return {
    ...listed,
    ...(leave !== undefined && { leave: [...new Set(leave as PeerId[])] }),
    ...(version !== undefined && { version: zxidFromBigint(version) }),
    source: 'options',
  }
}

/** Resolves with the resulting member list, or a later one. */
export async function changeMembers(session: Session, change: MemberChange, scope: CallScope): Promise<DynamicConfig> {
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

async function inEffect(session: Session, version: Zxid, scope: CallScope): Promise<DynamicConfig> {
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

const advice: { readonly [Code in ErrorCode]?: string } = {
  RECONFIG_DISABLED: 'the leader does not allow changes of members; set reconfigEnabled on every member',
  RECONFIG_IN_PROGRESS: 'another change of members is not complete; try again',
  BAD_VERSION: 'read the member list again before you retry',
  BAD_ARGUMENTS:
    "each address must be one of the ensemble's transport, and with standaloneEnabled two participants must stay. " +
    'Apache ZooKeeper also needs a clientAddress in join, and the whole list if there are groups',
  NEW_CONFIG_NO_QUORUM: 'no quorum of the new voters has caught up with the leader; start them, and let them catch up',
  NO_AUTH: 'it needs the permission to write /zookeeper/config, which by default only the super user has',
  UNIMPLEMENTED:
    'a standalone server has no members to change. Apache ZooKeeper takes only tcp:// addresses with an ' +
    'electionPort, no zone or standby, and weights and groups only in the whole list',
}

/** Adds the cause and the remedy to the server's bare error code. @param list the member list, read afterwards */
function explainRefusal(code: ErrorCode, change: MemberChange, list: EnsembleConfig | undefined): Error {
  return new ZooKeeperError(code, `reconfigure: ${(list && byList(code, change, list)) || advice[code] || 'refused'}`)
}

function byList(code: ErrorCode, change: MemberChange, list: EnsembleConfig): string | undefined {
  if (list.members.length === 0) return undefined
  if (code === 'BAD_ARGUMENTS') return memberChangeErrors(list.members, change).join('; ')
  if (code === 'BAD_VERSION') return `the current version is ${formatZxid(list.version)}; ${advice[code]}`
  if (code !== 'NEW_CONFIG_NO_QUORUM') return undefined
  const voters = votersOf({ members: changedMembers(list.members, change) })
  return `${[...voters].join(', ')} would vote, but ${advice[code]}`
}
