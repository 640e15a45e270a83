/**
 * The version of the peer protocol that introduced each request, transaction and message.
 * - A link speaks the highest version that both of its ends know. A peer sends nothing newer on it.
 * - A leader proposes no transaction that a linked peer cannot read, or that a member could not on its last link.
 * docs/internals/format.md has the encodings.
 */
import { isSentinel } from '../tree/znode.js'
import type { ForwardableRequest } from './request.js'
import type { Txn } from './txn.js'

export const PROTOCOL_LOWEST = 1
export const PROTOCOL_HIGHEST = 8

/** The first version that supports dynamic configuration. */
export const DYNAMIC_CONFIG_SINCE = 5

/** The first version whose peers answer probes. */
export const PROBES_SINCE = 6

/** The first version whose leaders relay the touches of sessions to the voters. */
export const SESSION_AGES_SINCE = 7

/** The first version whose voters answer requests for their votes. */
export const CAMPAIGNS_SINCE = 7

/** The first version whose members answer the notice of a leader that stops or leaves. */
export const LEADER_ANSWERED_SINCE = 7

/** The first version whose members may have a store. */
export const STORE_SINCE = 7

/** The version for each kind. It is a function where the value's fields decide. */
type Since<U extends { readonly kind: string }> = {
  readonly [K in U['kind']]: number | ((value: Extract<U, { readonly kind: K }>) => number)
}

/** A learner answers a request that its leader does not know with UNIMPLEMENTED. */
const requests: Since<ForwardableRequest> = {
  create: ({ lifetime, mode }) => (lifetime !== undefined || mode.ttl || mode.unknown ? 2 : 1),
  delete: 1,
  setData: 1,
  setAcl: 1,
  check: ({ read }) => (read === undefined ? 1 : 4),
  multi: ({ steps }) => newest(steps, requestSince),
  createSession: 1,
  closeSession: 1,
  sync: 1,
  reconfig: ({ change }) => (change === undefined ? 2 : DYNAMIC_CONFIG_SINCE),
  invalid: 2,
}

/**
 * A leader answers a request with UNIMPLEMENTED if a member does not know its transaction.
 * The version is also the first byte of the transaction's record, on the wire and on disk.
 */
const txns: Since<Txn> = {
  create: ({ owner }) => (isSentinel(owner) ? 2 : 1),
  delete: 1,
  setData: 1,
  setAcl: 1,
  check: 1,
  multi: ({ steps }) => newest(steps, txnSince),
  createSession: 1,
  closeSession: ({ deletes }) => (deletes === undefined ? 1 : 4),
  error: 1,
  reconfig: DYNAMIC_CONFIG_SINCE,
}

/**
 * `since`: a link with an older version does not get the message. The other names are fields that were added later.
 * An older link gets the message without them.
 */
export const messageVersions = {
  notification: { since: 1, lists: 4, voterSets: DYNAMIC_CONFIG_SINCE, promised: 5, suspects: PROBES_SINCE, hasLed: 7 },
  learnerInfo: { since: 1 },
  leaderInfo: { since: 1 },
  ackEpoch: { since: 1 },
  diff: { since: 1 },
  truncate: { since: 1 },
  snapshotBegin: { since: 1, 'digest.system': 3 },
  snapshotChunk: { since: 1 },
  snapshotHistory: { since: 8 },
  snapshotEnd: { since: 1 },
  proposal: { since: 1 },
  inform: { since: 1 },
  newLeader: { since: 1, former: 4 },
  ackNewLeader: { since: 1 },
  upToDate: { since: 1 },
  ack: { since: 1 },
  commit: { since: 1 },
  ping: { since: 1, lagging: 6 },
  pong: { since: 1, 'mark.digest.system': 3 },
  request: { since: 1, 'request.trace': 5 },
  refused: { since: 1 },
  synced: { since: 1 },
  revalidate: { since: 1 },
  revalidated: { since: 1 },
  diverged: { since: 1 },
  probe: { since: PROBES_SINCE },
  probeAck: { since: PROBES_SINCE },
  probeRequest: { since: PROBES_SINCE },
  sessionAges: { since: SESSION_AGES_SINCE },
  sessionsTouched: { since: SESSION_AGES_SINCE },
  voteRequest: { since: CAMPAIGNS_SINCE },
  voteGrant: { since: CAMPAIGNS_SINCE },
} as const

/** Leaders of this version and later accept the writes of local sessions, which only the client's own peer knows. */
const LOCAL_SESSIONS_SINCE = 2

/** Voters of this version and later persist that they took part in the bootstrap of their ensemble. */
export const INITIAL_VOTERS_SINCE = 4

/** The first version whose leaders know this request. `local`: only the client's own peer knows its session. */
export function requestSince(request: ForwardableRequest, local = false): number {
  return Math.max(local ? LOCAL_SESSIONS_SINCE : PROTOCOL_LOWEST, sinceOf(requests, request))
}

/** The first version whose peers can read this transaction. */
export function txnSince(txn: Txn): number {
  return sinceOf(txns, txn)
}

function sinceOf<U extends { readonly kind: string }>(rows: Since<U>, value: U): number {
  // `Since` pairs each row with its kind. TypeScript cannot follow that pair through a union.
  const row = rows[value.kind as U['kind']] as number | ((value: U) => number)
  return typeof row === 'function' ? row(value) : row
}

function newest<T>(steps: readonly T[], since: (step: T) => number): number {
  let highest = PROTOCOL_LOWEST
  for (const step of steps) highest = Math.max(highest, since(step))
  return highest
}
