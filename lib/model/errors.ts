/**
 * Errors as values: a stable string code, ZooKeeper's number if it has one, and the outcome of the request.
 * Codes are the contract. Messages may change.
 */

/** Codes that ZooKeeper has, with its numbers (KeeperException.Code). */
export const zookeeperCodes = {
  OK: 0,
  RUNTIME_INCONSISTENCY: -2,
  CONNECTION_LOSS: -4,
  MARSHALLING_ERROR: -5,
  UNIMPLEMENTED: -6,
  OPERATION_TIMEOUT: -7,
  BAD_ARGUMENTS: -8,
  NEW_CONFIG_NO_QUORUM: -13,
  RECONFIG_IN_PROGRESS: -14,
  NO_NODE: -101,
  NO_AUTH: -102,
  BAD_VERSION: -103,
  NO_CHILDREN_FOR_EPHEMERALS: -108,
  NODE_EXISTS: -110,
  NOT_EMPTY: -111,
  SESSION_EXPIRED: -112,
  INVALID_ACL: -114,
  AUTH_FAILED: -115,
  SESSION_MOVED: -118,
  NOT_READ_ONLY: -119,
  EPHEMERAL_ON_LOCAL_SESSION: -120,
  NO_WATCHER: -121,
  REQUEST_TIMEOUT: -122,
  RECONFIG_DISABLED: -123,
  SESSION_CLOSED_REQUIRE_SASL_AUTH: -124,
  QUOTA_EXCEEDED: -125,
  THROTTLED_OP: -127,
} as const

/** Codes that ZooKeeper does not have. */
export const ownCodes = [
  'BAD_OPTIONS',
  'CLOSED',
  'ABORTED',
  'DATA_TOO_LARGE',
  'CODEC_ERROR',
  'INVALID_DATA',
  'PORT_IN_USE',
  'DATA_DIR_LOCKED',
  'DATA_CORRUPT',
  'DATA_TOO_NEW',
  'HISTORY_CONFLICT',
  'HISTORY_PURGED',
  'STORAGE_FAILED',
  'STORAGE_LOW',
  'TRANSPORT_FAILED',
  'PROTOCOL_ERROR',
  'HANDSHAKE_REFUSED',
  'DUPLICATE_PEER',
  'ENSEMBLE_MISMATCH',
  'MEMBERS_MISMATCH',
  'TREE_FULL',
  'IDENTITY_LIMIT',
  'ANSWER_TOO_LARGE',
  'INVALID_TOKEN',
  'LEASE_LOST',
  'QUEUE_FULL',
  'NO_MEMBER',
  'FILE_INVALID',
  'FOLDER_UNREADABLE',
  'SOURCE_EMPTY',
  'BACKUP_TRUNCATED',
  'BACKUP_DAMAGED',
  'BACKUP_KEY_WRONG',
  'OVERLOADED',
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
  return error instanceof Error && (error as { code?: unknown }).code === code
}

/** The message of any thrown value, without the code if it is a ZooKeeperError of any copy of this package. */
export function reasonIn(error: unknown): string {
  if (error instanceof ZooKeeperError) return error.message.slice(error.code.length + 2)
  return error instanceof Error ? error.message : String(error)
}
