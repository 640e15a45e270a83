/**
 * ZooKeeper's numeric error codes.
 * A ZooKeeper client never sees vivarium's own codes: it gets the nearest ZooKeeper code, or its connection is closed.
 */
import { type ErrorCode, type ReplyCode, zookeeperCodes } from '../../model/errors.js'

export function numberOfCode(code: ReplyCode): number {
  return zookeeperCodes[code]
}

/**
 * The reply code for a request that was rejected before it took effect. A limit that ZooKeeper lacks maps to the
 * nearest code. Undefined if no code fits; the connection must then be closed.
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

/** Whether the code is from a vivarium limit. These fail only the request and leave the session intact. */
export function isOurLimit(code: ErrorCode): boolean {
  return ourLimits.has(code)
}
