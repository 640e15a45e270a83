/** The errors of PostgreSQL and its driver, and their remedies. */
import { reasonIn } from '../../model/errors.ts'
import { isUntrusted, StoreRefusal } from '../room/refusal.ts'
import { CREATE } from './statements.ts'

export const [NO_TABLE, NO_RIGHT, READ_ONLY, ROLLED_BACK] = ['42P01', '42501', '25006', '40001']
export const NO_KEY = '42P10'
/** A wrong password, no rule in pg_hba.conf, no such database. */
const OF_LOGIN = ['28P01', '28000', '3D000']
const TO_CREATE =
  'Let the owner of the database run: create schema if not exists vivarium; grant all on schema vivarium to ROLE'
const TO_USE =
  'The role needs the right to connect, and: grant usage on schema vivarium to ROLE; ' +
  'grant select, insert, update, delete on vivarium.objects to ROLE. A client needs only select'
const TO_REPAIR =
  'The table vivarium.objects lacks its primary key. A pg_restore that is running adds it at its end. Otherwise let ' +
  'its owner run: delete from vivarium.objects a using vivarium.objects b ' +
  'where (a.fleet, a.name) = (b.fleet, b.name) and (age(a.xmin), a.ctid) > (age(b.xmin), b.ctid); ' +
  'alter table vivarium.objects add primary key (fleet, name)'

export function hasState(error: unknown, state: string): boolean {
  return (error as { code?: unknown } | undefined)?.code === state
}

export function unlessNoTable(error: unknown): undefined {
  if (!hasState(error, NO_TABLE)) throw error
}

export function explain(cause: unknown, sql: string): unknown {
  const advice = adviceFor(cause, sql)
  if (advice !== undefined) return new StoreRefusal(`PostgreSQL: ${reasonIn(cause)}. ${advice}`, { cause })
  return OF_LOGIN.some(state => hasState(cause, state)) ? new StoreRefusal(reasonIn(cause), { cause }) : cause
}

function adviceFor(error: unknown, sql: string): string | undefined {
  if (hasState(error, READ_ONLY)) return 'The URL must lead to the primary, with a role that may write'
  if (hasState(error, NO_RIGHT)) return sql === CREATE ? TO_CREATE : TO_USE
  if (hasState(error, NO_KEY)) return TO_REPAIR
  if ((error as NodeJS.ErrnoException | undefined)?.syscall === 'open')
    return 'Check the files of sslrootcert, sslcert and sslkey in the URL'
  if (/password must be a/.test(reasonIn(error))) return 'The URL has no password, and the server asks for one'
  if (/does not support SSL/.test(reasonIn(error)))
    return 'To connect without TLS, let the URL have only sslmode=disable'
  if (/bad decrypt|interrupted or cancelled/.test(reasonIn(error)))
    return 'The package pg ignores sslpassword, so sslkey must name a key without a password'
  if (isUntrusted(error))
    return 'Add sslrootcert=FILE to the URL, with the certificate of your provider. Or accept any: sslmode=no-verify'
  // The application may turn TLS on in its code, or its driver may try TLS by itself.
  if (/no encryption|SSL off|(?:SSL|TLS) required/.test(reasonIn(error))) return 'Add sslmode=verify-full to the URL'
  return undefined
}
