import type { SessionId } from '../ids.js'

/** A session as every replica stores it. The password is a secret and is never logged or printed. */
export interface SessionRecord {
  readonly session: SessionId
  readonly timeoutMs: number
  readonly password: Uint8Array
}
