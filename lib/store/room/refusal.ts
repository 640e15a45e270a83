/** Tells the refusals of PostgreSQL that an operator has to remove from the failures that pass. */
import { causesOf } from './lack-of-room.ts'

/** A wrong password, no rule in pg_hba.conf, no such database, a missing right, a replica, an untrusted certificate. */
const REFUSAL = /^(?:28P01|28000|3D000|42501|25006)$|CERT|SIGNATURE/

export function isRefusal(error: unknown): boolean {
  return causesOf(error).some(({ code }) => typeof code === 'string' && REFUSAL.test(code))
}
