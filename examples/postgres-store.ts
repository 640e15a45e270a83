// A store of one's own in a table of PostgreSQL. Give it a Pool of the package pg that connects to the primary.
import { randomUUID } from 'node:crypto'
import type { Store, StoredObject } from 'vivarium/store'

export const TABLE = `create table if not exists vivarium (
  fleet text, name text, data bytea not null, version text not null, primary key (fleet, name))`

export interface Pool {
  query(sql: string, values: unknown[]): Promise<{ rows: StoredObject[]; rowCount: number | null }>
}

export function postgresStore(pool: Pool, fleet: string): Store {
  return {
    maxBytes: 16 * 1024 * 1024,
    async read(name) {
      const sql = 'select data, version from vivarium where fleet = $1 and name = $2'
      return (await pool.query(sql, [fleet, name])).rows[0]
    },
    async write(name, data, expected) {
      const version = randomUUID()
      const row = [fleet, name, data, version]
      const update = 'update vivarium set data = $3, version = $4 where fleet = $1 and name = $2 and version = $5'
      const { rowCount } = await (expected === undefined
        ? pool.query('insert into vivarium values ($1, $2, $3, $4) on conflict do nothing', row)
        : pool.query(update, [...row, expected]))
      return rowCount === 1 ? version : undefined
    },
    async hasObject(name) {
      return (await pool.query('select 1 from vivarium where fleet = $1 and name = $2', [fleet, name])).rowCount === 1
    },
    async delete(name) {
      await pool.query('delete from vivarium where fleet = $1 and name = $2', [fleet, name])
    },
  }
}
