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
  return ourLimits.get(code) ?? (Object.hasOwn(zookeeperCodes, code) ? (code as ReplyCode) : undefined)
}

const ourLimits: ReadonlyMap<ErrorCode, ReplyCode> = new Map([
  ['STORAGE_LOW', 'QUOTA_EXCEEDED'],
  ['DATA_TOO_LARGE', 'BAD_ARGUMENTS'],
  ['ANSWER_TOO_LARGE', 'BAD_ARGUMENTS'],
  ['IDENTITY_LIMIT', 'BAD_ARGUMENTS'],
])

/** Whether the code is from a vivarium limit. These fail only the request and leave the session intact. */
export function isOurLimit(code: ErrorCode): boolean {
  return ourLimits.has(code)
}
