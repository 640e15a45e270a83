/**
 * The codes of an answer as ZooKeeper numbers them.
 * A ZooKeeper client never gets vivarium's own codes.
 * It gets the nearest code of ZooKeeper, or its connection is closed.
 */
import { type ErrorCode, type ReplyCode, zookeeperCodes } from '../../model/errors.js'

export function numberOfCode(code: ReplyCode): number {
  return zookeeperCodes[code]
}

/**
 * The answer to a request that was refused before it took effect. A limit that ZooKeeper does not have gets the code
 * with the nearest meaning. Undefined if no code fits: the connection has to be closed.
 */
export function replyCodeOf(code: ErrorCode): ReplyCode | undefined {
  switch (code) {
    case 'STORAGE_LOW':
      return 'QUOTA_EXCEEDED'
    case 'DATA_TOO_LARGE':
    case 'IDENTITY_LIMIT':
    case 'ANSWER_TOO_LARGE':
      return 'BAD_ARGUMENTS'
    default:
      return Object.hasOwn(zookeeperCodes, code) ? (code as ReplyCode) : undefined
  }
}

const ourLimits: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'STORAGE_LOW',
  'DATA_TOO_LARGE',
  'ANSWER_TOO_LARGE',
  'IDENTITY_LIMIT',
])

/** Refusals that leave the session as it is. Only the client that asked is told. */
export function isOurLimit(code: ErrorCode): boolean {
  return ourLimits.has(code)
}
