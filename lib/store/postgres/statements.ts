/** The SQL of the store. For an object, the parameters are fleet, name, version, data and the expected version. */

/**
 * `if not exists` would need the right to create even what exists. The loser of a race finds the table.
 * A `pg_restore` that finds it reports errors, and restores none of its rows.
 * The data are encrypted, so they do not compress. The usual index stays in its row, where an update is cheapest.
 */
export const CREATE = `do $$ begin
  begin
    if exists (select from pg_stat_activity where application_name = 'pg_restore' and datname = current_database()) then
      raise 'pg_restore is running in the database, and may bring the table vivarium.objects. Wait for its end';
    end if;
  exception when insufficient_privilege then null;
  end;
  if not exists (select from pg_namespace where nspname = 'vivarium') then create schema vivarium; end if;
  create table vivarium.objects (
    fleet text, name text, version text not null, data bytea not null, primary key (fleet, name)
  ) with (toast_tuple_target = 8160);
  alter table vivarium.objects alter data set storage external;
exception when unique_violation or duplicate_schema or duplicate_table or duplicate_object then null;
end $$`

const STARTED = 'extract(epoch from pg_postmaster_start_time())::text'
/**
 * A promotion changes it, and a restart does not. The new timeline moves from the state of the recovery to that of the
 * next checkpoint, so they are read in that order. Aurora refuses those functions, so each restart counts there.
 */
const TIMELINE = `case when to_regprocedure('aurora_version()') is null
  then (pg_control_system()).system_identifier || '-' ||
    greatest((pg_control_recovery()).min_recovery_end_timeline, (pg_control_checkpoint()).timeline_id)
  else ${STARTED} end`
const KEY = 'fleet = $1 and name = $2'
/** By its key, the server would visit all old versions of the row while vacuum is held back. No index serves this. */
const keyAt = (place: string) => `ctid = ${place}::tid and (fleet, name) is not distinct from ($1, $2)`
const LOCK_TIMEOUT = "set_config('lock_timeout', '4s', true)"
/**
 * They hold for this transaction, whatever the server or the role has. The warning tells of a cancelled wait for the
 * replica. A write that waits behind such a commit gives its process back before its call times out.
 */
const SETTINGS = `set_config('synchronous_commit', 'on', true) || set_config('client_min_messages', 'warning', true)
  || ${LOCK_TIMEOUT} <> ''`
/** A statement waits for a locked table before its own settings apply. This one gives its process back. */
export const AWAIT_TABLE = `select ${LOCK_TIMEOUT}; select from vivarium.objects limit 0`
/** It fails while the table lacks its key, as during a `pg_restore`. A second row would keep the key from returning. */
const UNLESS_PRESENT = 'on conflict (fleet, name) do nothing'
export const INSERT = `insert into vivarium.objects (fleet, name, version, data) select $1, $2, $3, $4 where ${SETTINGS}
  ${UNLESS_PRESENT} returning ${TIMELINE} as timeline`
const update = (row: string) => `update vivarium.objects set version = $3, data = $4
  where ${row} and version || '@' || ${TIMELINE} = $5 and ${SETTINGS}
  returning ctid::text, xmin::text, ${STARTED} as started`
export const [UPDATE, UPDATE_AT] = [update(KEY), update(keyAt('$6'))]
export const DELETE = `delete from vivarium.objects where ${KEY} and ${SETTINGS}`
/** One row in any case. All columns are text, because the application may have changed the driver's parsers. */
const select = (columns: string, rows = KEY) => `select pg_is_in_recovery()::text as replica, ${columns}
  from (select) as one left join vivarium.objects on ${rows}`
const OBJECT = `version, encode(data, 'base64') as data, (select ${TIMELINE}) as timeline`
export const [READ, READ_AT] = [select(OBJECT), select(OBJECT, keyAt('$3'))]
export const HAS = select('version')

/** The rows of a journal. The parameters are the fleet, a name and its data or a range of names, and the guard. */
const RANGE = 'name > $2 and name <= $3'
/**
 * The row that this process has last updated. A restored dump has the same version, but another `xmin`, and may lack
 * frames. A primary keeps its timeline while it runs, and its start costs no read of a file.
 */
const GUARD = `vivarium.objects
  where ctid = $4::tid and xmin = $5::xid and version = $6 and ${STARTED} = $7 and ${SETTINGS}`
/** `for key share` would let an update of the guard pass before this commit, and its writer would miss the row. */
export const INSERT_ROW = `insert into vivarium.objects (fleet, name, version, data)
  select $1, $2, '', $3 from ${GUARD} for share ${UNLESS_PRESENT}`
export const DELETE_ROWS = `with guard as (select from ${GUARD}),
  deleted as (delete from vivarium.objects where fleet = $1 and ${RANGE} and exists (select from guard))
  select from guard`
/** $4 is the name of the object. */
export const READ_ROWS = `${select(`name, ${OBJECT}`, `fleet = $1 and (name = $4 or ${RANGE})`)} order by name`

/** The other statements that begin with $1. One that waits for its client ends with its connection. */
export const RUNNING = `select query, coalesce(wait_event_type || ' ' || wait_event, 'running') as reason
  from pg_stat_activity where starts_with(query, $1) and state = 'active' and pid <> pg_backend_pid()
  and wait_event_type is distinct from 'Client'`
