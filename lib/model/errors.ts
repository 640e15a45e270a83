/**
 * Errors as values: a stable string code, ZooKeeper's number if it has one, and the outcome of the request.
 * Codes are the contract. Messages may change.
 *
 * The comment above a code is its row in docs/reference/errors.md. If a call can reject with the code, the comment
 * begins with the outcome: `not-applied`, or `either` if `error.outcome` may also be `unknown`.
 */

/** Codes that ZooKeeper has, with its numbers (KeeperException.Code). */
export const zookeeperCodes = {
  OK: 0,
  // either: The server has answered with a code that this client does not know.
  RUNTIME_INCONSISTENCY: -2,
  // either: No answer came in time, the connection broke, or a snapshot replaced the replica.
  CONNECTION_LOSS: -4,
  // not-applied: The bytes that a network client sent are no request.
  MARSHALLING_ERROR: -5,
  // not-applied: The operation is unknown, switched off, or a peer or server lacks it.
  UNIMPLEMENTED: -6,
  // either: A recipe, `atLeast`, `serving`, `join` or a graceful leave ran out of time.
  OPERATION_TIMEOUT: -7,
  // not-applied: The path is invalid, an option is wrong or unknown, or a callback has given a wrong result.
  BAD_ARGUMENTS: -8,
  // not-applied: No quorum of the new voters is caught up with the leader.
  NEW_CONFIG_NO_QUORUM: -13,
  // not-applied: Another change of members is not committed yet.
  RECONFIG_IN_PROGRESS: -14,
  // not-applied: There is no such znode, or no parent to create it in.
  NO_NODE: -101,
  // not-applied: The ACL does not permit it.
  NO_AUTH: -102,
  // not-applied: The znode or member list has another version, or a `transact` stayed outdated.
  BAD_VERSION: -103,
  // not-applied: An ephemeral znode cannot be a parent.
  NO_CHILDREN_FOR_EPHEMERALS: -108,
  // not-applied: There is such a znode already.
  NODE_EXISTS: -110,
  // not-applied: The znode has children. `{ recursive: true }` deletes them too.
  NOT_EMPTY: -111,
  // either: The session is over. Open a new client, unless this one renews its session.
  SESSION_EXPIRED: -112,
  // not-applied: The ACL is empty, has an unknown scheme, or has `auth` without an identity.
  INVALID_ACL: -114,
  // either: Credentials were refused, or their scheme is unknown. The client ends.
  AUTH_FAILED: -115,
  // either: Another connection has taken over the session.
  SESSION_MOVED: -118,
  // not-applied: The peer has no leader and serves reads only.
  NOT_READ_ONLY: -119,
  // not-applied: A local session cannot own ephemeral znodes.
  EPHEMERAL_ON_LOCAL_SESSION: -120,
  // not-applied: There is no such watch to remove.
  NO_WATCHER: -121,
  REQUEST_TIMEOUT: -122,
  // not-applied: A change of members needs `reconfigEnabled`.
  RECONFIG_DISABLED: -123,
  // either: `enforceAuthSchemes`: authenticate first.
  SESSION_CLOSED_REQUIRE_SASL_AUTH: -124,
  // not-applied: The write passes a hard quota, or a recipe's limit.
  QUOTA_EXCEEDED: -125,
  // not-applied: The throttle kept the request too long, or an ephemeral create needs the store. Try again later.
  THROTTLED_OP: -127,
} as const

/** Codes that ZooKeeper does not have. */
export const ownCodes = [
  // not-applied: Options are wrong. The message lists all validation errors.
  'BAD_OPTIONS',
  // either: The client or peer was closed before the call, or during it.
  'CLOSED',
  // either: The call's `signal` aborted it.
  'ABORTED',
  // not-applied: The data exceed `dataBytesMax`, a request `frameBytesMax`, or a message 64 KiB.
  'DATA_TOO_LARGE',
  // not-applied: The codec cannot encode the value, or cannot decode the data.
  'CODEC_ERROR',
  // not-applied: A value does not fit its schema or would not read back as written, or a flag is malformed.
  'INVALID_DATA',
  // Another process listens at that port or path.
  'PORT_IN_USE',
  // The data directory is open already. The message names the process.
  'DATA_DIR_LOCKED',
  // The data are damaged, and no other member can repair them.
  'DATA_CORRUPT',
  // A newer release wrote the data.
  'DATA_TOO_NEW',
  // This peer has applied writes that the leader does not have, or its directory is an old copy.
  'HISTORY_CONFLICT',
  // not-applied: The log, or the history of znodes, does not reach back that far.
  'HISTORY_PURGED',
  // A read, write or sync of the disk failed.
  'STORAGE_FAILED',
  // not-applied: This peer or the leader lacks disk space, memory or its data directory, or the store is nearly full.
  'STORAGE_LOW',
  // The peer cannot listen at an address, or cannot reach it.
  'TRANSPORT_FAILED',
  // either: A peer sent malformed bytes, and its link is closed. Or a call got a wrong answer.
  'PROTOCOL_ERROR',
  // The other peer has another version, secret or identity than expected.
  'HANDSHAKE_REFUSED',
  // Two peers use the same id, or copies of one data directory.
  'DUPLICATE_PEER',
  // The data directory, or a peer, belongs to another ensemble.
  'ENSEMBLE_MISMATCH',
  // Two peers have different member lists, or a lone peer has the data of several.
  'MEMBERS_MISMATCH',
  'TREE_FULL',
  // not-applied: The client has 64 identities, or 16 KiB of their names. It keeps those it has.
  'IDENTITY_LIMIT',
  // not-applied: A read would return more than `answerBytesMax`.
  'ANSWER_TOO_LARGE',
  // not-applied: `since` is damaged, or a feed's is of another path, ensemble or future.
  'INVALID_TOKEN',
  // either: A lease or the claim of a queue item is over. Stop the work that it allowed.
  'LEASE_LOST',
  // not-applied: A `Queue` has its `sizeMax` items. Take some, drop dead letters, or raise the limit.
  'QUEUE_FULL',
  // not-applied: No member of a called group is healthy and accepts a connection, or no process runs a triggered job.
  'NO_MEMBER',
  // not-applied: The job of a triggered schedule is switched off.
  'SCHEDULE_OFF',
  // The run that `trigger` has waited for has failed or was interrupted. The outcome is `unknown`.
  'JOB_FAILED',
  // `trigger` has waited for a run, but later runs have overwritten how it ended. The outcome is `unknown`.
  'OUTCOME_LOST',
  // either: The handler of a request on a bus has thrown. The message has its reason.
  'HANDLER_FAILED',
  // not-applied: An instance has not answered the check of a change of settings. The message names it.
  'NOT_CHECKED',
  // A change of settings is written, but not all instances are known to use it. The outcome is `unknown`.
  'NOT_CONFIRMED',
  // not-applied: `syncFolder` cannot use a file or znode. The message has the line and column of a fault.
  'FILE_INVALID',
  // not-applied: The folder of `syncFolder` is missing or cannot be read.
  'FOLDER_UNREADABLE',
  // not-applied: The source of `syncFolder` has no configuration, and the target would lose all of its own.
  'SOURCE_EMPTY',
  // The end of the backup is missing.
  'BACKUP_TRUNCATED',
  // Bytes of the backup have changed, or its znodes do not have their digest.
  'BACKUP_DAMAGED',
  // The key of a backup is wrong or missing, or is given for a plain backup.
  'BACKUP_KEY_WRONG',
  // The store does not answer, or refuses. The message has the platform's reason.
  'STORE_FAILED',
  // Bytes of an object in the store have changed, or a part of its backup is missing.
  'STORE_DAMAGED',
  // An object in the store is encrypted with a secret that this process does not have.
  'STORE_SECRET_WRONG',
  // `durable` has found that a restore after a crash may have lost this client's writes. The outcome is `unknown`.
  'WRITES_LOST',
  // not-applied: Too many calls, or bytes of calls, wait for an answer.
  'OVERLOADED',
  // A bug in vivarium. The peer stops rather than go on with wrong data.
  'INTERNAL',
] as const

/** A code that the core can answer a request with, and that a replicated error txn can hold. */
export type ReplyCode = keyof typeof zookeeperCodes
/** A code with which a leader refuses a request before it gets a zxid. Nothing is replicated. */
export type RefusalCode = ReplyCode | 'STORAGE_LOW'
/** The stable `code` of a `ZooKeeperError`. */
export type ErrorCode = ReplyCode | (typeof ownCodes)[number]

/**
 * The outcome of a failed write. `not-applied`: it took no effect and never will.
 * `unknown`: it may have taken effect, or may still do so.
 */
export type Outcome = 'not-applied' | 'unknown'

/** One way in which a value violates its schema. */
export interface SchemaIssue {
  /** The keys that lead to the invalid part. Empty for the whole value. */
  readonly path: readonly PropertyKey[]
  readonly message: string
}

/** The optional fields of a new `ZooKeeperError`. */
export interface ErrorDetails {
  readonly path?: string | undefined
  /** The step of a multi that failed. */
  readonly index?: number | undefined
  readonly outcome?: Outcome | undefined
  readonly issues?: readonly SchemaIssue[] | undefined
  readonly cause?: unknown
}

const NAME = 'ZooKeeperError'

/**
 * The only error class of the public API. Recognise it by `code`, never by message.
 *
 * @example
 * try { await zk.create('/a') } catch (error) { if ((error as ZooKeeperError).code !== 'NODE_EXISTS') throw error }
 */
export class ZooKeeperError extends Error {
  override readonly name = NAME
  readonly code: ErrorCode
  /** ZooKeeper's number of this code, undefined if ZooKeeper does not have it. */
  readonly errno: number | undefined
  readonly path: string | undefined
  /** The step of a multi that failed, counted from 0. */
  readonly index: number | undefined
  readonly outcome: Outcome
  /** How a value violates its schema. Only INVALID_DATA has issues. */
  declare readonly issues?: readonly SchemaIssue[]

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(`${code}: ${message}`, details.cause === undefined ? undefined : { cause: details.cause })
    this.code = code
    this.errno = (zookeeperCodes as Record<string, number>)[code]
    this.path = details.path
    this.index = details.index
    this.outcome = details.outcome ?? 'not-applied'
    if (details.issues !== undefined) this.issues = details.issues
  }

  /** The message without the code that it begins with. */
  get reason(): string {
    return reasonIn(this)
  }

  /** An application that adds its own `reason` to a caught error gets an ordinary property, not a TypeError. */
  set reason(value: string) {
    Object.defineProperty(this, 'reason', { value, writable: true, enumerable: true, configurable: true })
  }
}

// `instanceof` also recognises errors of another copy of this package (known-class.ts). Subclasses recognise only their
// own.
Object.defineProperty(ZooKeeperError, Symbol.hasInstance, {
  value(this: unknown, error: unknown): boolean {
    if (this !== ZooKeeperError)
      return Function.prototype[Symbol.hasInstance].call(this as typeof ZooKeeperError, error)
    return typeof error === 'object' && error !== null && 'outcome' in error && 'name' in error && error.name === NAME
  },
})

/**
 * Whether an error has this code; works across copies of the package.
 *
 * @example if (!hasCode(error, 'NODE_EXISTS')) throw error
 */
export function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof Error && fieldOf(error, 'code') === code
}

/** The message of any thrown value, without the code if it is a ZooKeeperError of any copy of this package. */
export function reasonIn(error: unknown): string {
  if (error instanceof ZooKeeperError) return error.message.slice(error.code.length + 2)
  return messageIn(error)
}

/** The message of any thrown value. That of a ZooKeeperError begins with its code. */
export function messageIn(error: unknown): string {
  return unlessThrows(() => String(error instanceof Error ? error.message : error)) ?? 'not printable'
}

/**
 * A thrown value and its causes, the nearest first. Each comes once, although causes may form a cycle.
 * @param directCauses those of one value; by default its `cause`
 */
export function errorChain(
  thrown: unknown,
  directCauses = (each: unknown): readonly unknown[] => [fieldOf(each, 'cause')],
  causesMax = 10,
): unknown[] {
  const chain = new Set([thrown])
  for (const each of chain)
    for (const cause of directCauses(each)) {
      if (chain.size > causesMax) return [...chain]
      if (cause !== undefined) chain.add(cause)
    }
  return [...chain]
}

/** A field of any thrown value. Undefined if its getter throws. */
export function fieldOf(thrown: unknown, name: string): unknown {
  return unlessThrows(() => Object(thrown)[name])
}

export function unlessThrows<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
