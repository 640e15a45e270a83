/** The errors of PostgreSQL and its driver, and their remedies. */
import { reasonIn } from '../../model/errors.ts'
import { isUntrusted, StoreRefusal } from '../room/refusal.ts'
import { CREATE } from './statements.ts'

export const [NO_TABLE, NO_RIGHT, READ_ONLY, ROLLED_BACK] = ['42P01', '42501', '25006', '40001']
/** The first three: a wrong password, no rule in pg_hba.conf, no such database. */
const REFUSALS = ['28P01', '28000', '3D000', NO_RIGHT, READ_ONLY]
const TO_CREATE =
  'Let the owner of the database run: create schema if not exists vivarium; grant all on schema vivarium to ROLE'
const TO_USE =
  'The role needs the right to connect, and: grant usage on schema vivarium to ROLE; ' +
  'grant select, insert, update, delete on vivarium.objects to ROLE. A client needs only select'

export function hasState(error: unknown, state: string): boolean {
  return (error as { code?: unknown } | undefined)?.code === state
}

export function unlessNoTable(error: unknown): undefined {
  if (!hasState(error, NO_TABLE)) throw error
}

export function explain(cause: unknown, sql: string): unknown {
  const advice = adviceFor(cause, sql)
  const message = advice === undefined ? reasonIn(cause) : `PostgreSQL: ${reasonIn(cause)}. ${advice}`
  if (REFUSALS.some(state => hasState(cause, state))) return new StoreRefusal(message, { cause })
  return advice === undefined ? cause : new Error(message, { cause })
}

function adviceFor(error: unknown, sql: string): string | undefined {
  if (hasState(error, READ_ONLY)) return 'The URL must lead to the primary, with a role that may write'
  if (hasState(error, NO_RIGHT)) return sql === CREATE ? TO_CREATE : TO_USE
  if (isUntrusted(error))
    return 'Add sslrootcert=FILE to the URL, with the certificate of your provider. Or accept any: sslmode=no-verify'
  // The application may turn TLS on in its code, or its driver may try TLS by itself.
  if (/no encryption|SSL off|(?:SSL|TLS) required/.test(reasonIn(error))) return 'Add sslmode=verify-full to the URL'
  return undefined
}
