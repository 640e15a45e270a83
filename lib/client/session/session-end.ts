/** The ways in which a session ends: closed by the application, or by one of a few final codes. */
import { type ErrorCode, ZooKeeperError } from '../../model/errors.ts'

/** The final codes and their messages. */
const ends = {
  SESSION_EXPIRED: 'the session has expired',
  AUTH_FAILED: 'the ensemble refused an identity of the client',
  SESSION_CLOSED_REQUIRE_SASL_AUTH: 'the client must authenticate before it sends a request',
  STORE_SECRET_WRONG: 'the store is encrypted with another secret. Give the client the secret of its fleet',
} as const

export function isFinal(code: ErrorCode): code is keyof typeof ends {
  return Object.hasOwn(ends, code)
}

export function whyEnded(code: ErrorCode): string {
  return isFinal(code) ? ends[code] : 'the client is closed'
}

/** Returns a new error each time, so that its stack shows where it occurred. */
export function endedBy(code: ErrorCode): ZooKeeperError {
  return new ZooKeeperError(isFinal(code) ? code : 'CLOSED', whyEnded(code))
}
