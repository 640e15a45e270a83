/**
 * Finds the identities that an `auth` request proves, and checks whether the client can have them too.
 *
 * - Identities and their bytes are bounded for each attachment, since they go with each of its requests (R2).
 */

import type { AuthRequest } from '../../model/messages/request.js'
import { isIdentities, utf8Bytes } from '../../model/messages/request-check.js'
import { IDENTITIES_MAX, IDENTITY_BYTES_MAX, type Identities, joinedIdentities } from '../../model/tree/acl.js'
import type { ConnectionInfo } from '../../platform/auth/auth-scheme.js'
import type { Authenticator } from '../../platform/auth/authenticator.js'

export interface Proved {
  readonly identities: Identities
  /** These, and those that the client had before. */
  readonly all: Identities
}

/**
 * AUTH_FAILED: the request proves nothing. IDENTITY_LIMIT: the client would have too many identities, and keeps those
 * that it has.
 */
export function provedIdentities(
  authenticator: Pick<Authenticator, 'authenticate'>,
  { scheme, auth }: AuthRequest,
  known: Identities,
  { address, proved }: ConnectionInfo,
): Proved | 'AUTH_FAILED' | 'IDENTITY_LIMIT' {
  if (typeof scheme !== 'string' || !(auth instanceof Uint8Array)) return 'AUTH_FAILED'
  const identities = authenticator.authenticate(scheme, auth, { address, ...(proved && { proved }) })
  // An application's own scheme can return anything.
  if (!isIdentities(identities)) return 'AUTH_FAILED'
  const all = joinedIdentities(known, identities)
  return all.length > known.length && isTooMuch(all) ? 'IDENTITY_LIMIT' : { identities, all }
}

function isTooMuch(all: Identities): boolean {
  const bytes = all.reduce((sum, { scheme, id }) => sum + utf8Bytes(scheme) + utf8Bytes(id), 0)
  return all.length > IDENTITIES_MAX || bytes > IDENTITY_BYTES_MAX
}
