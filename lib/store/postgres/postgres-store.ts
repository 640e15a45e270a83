/**
 * A store in the table `vivarium.objects` of PostgreSQL. Its own schema keeps it from the application's migrations.
 * - Each call is one statement, and no session has any state. So a pooler in transaction mode works.
 * - A version is random. A counter would repeat after a failover to a replica that lacks the last commits.
 * - A version also names the timeline, so a decision from before a failover is refused after it.
 */
import { randomUUID } from 'node:crypto'
import { checkName } from '../object-name.ts'
import type { PostgresResult } from '../optional-package.ts'
import type { Store, StoredObject } from '../store.ts'
import { POSTGRES_TRAITS } from '../store-url.ts'
import { Connections } from './connections.ts'
import { explain, hasState, NO_KEY, ROLLED_BACK, unlessNoTable } from './postgres-errors.ts'
import { CREATE, DELETE, HAS, INSERT, READ, UPDATE } from './statements.ts'

const ATTEMPTS_MAX = 4

export class PostgresStore implements Store {
  readonly maxBytes = 16 * 1024 * 1024
  readonly traits = POSTGRES_TRAITS
  readonly #fleet: string
  readonly #connections: Connections

  /** Throws BAD_OPTIONS. */
  constructor({ url, fleet }: { readonly url: string; readonly fleet: string }) {
    this.#fleet = fleet
    this.#connections = new Connections(url)
  }

  async read(name: string, signal: AbortSignal): Promise<StoredObject | undefined> {
    const row = await this.#find(READ, name, signal)
    if (row === undefined) return undefined
    return {
      data: Buffer.from(row.data!, 'base64'),
      version: `${row.version}@${row.timeline}`,
      timeline: row.timeline!,
    }
  }

  async write(name: string, data: Uint8Array, expected: string | undefined, signal: AbortSignal) {
    const version = randomUUID()
    const row = [this.#fleet, checkName(name), version, Buffer.from(data.buffer, data.byteOffset, data.length)]
    if (expected === undefined) {
      const [created] = (await this.#insert(row, signal)).rows
      return created && `${version}@${created.timeline}`
    }
    const result = await this.#query(UPDATE, [...row, expected], signal).catch(unlessNoTable)
    return result?.rowCount === 1 ? version + expected.slice(expected.indexOf('@')) : undefined
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    await this.#query(DELETE, [this.#fleet, checkName(name)], signal).catch(unlessNoTable)
  }

  async hasObject(name: string, signal: AbortSignal): Promise<boolean> {
    return (await this.#find(HAS, name, signal)) !== undefined
  }

  close(): Promise<void> {
    return this.#connections.close()
  }

  async #insert(row: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    const result = await this.#query(INSERT, row, signal).catch(unlessNoTable)
    if (result !== undefined) return result
    await this.#query(CREATE, [], signal)
    return this.#query(INSERT, row, signal)
  }

  async #find(sql: string, name: string, signal: AbortSignal) {
    const [row, second] =
      (await this.#query(sql, [this.#fleet, checkName(name)], signal).catch(unlessNoTable))?.rows ?? []
    if (second !== undefined) throw explain(Object.assign(new Error('it has several rows'), { code: NO_KEY }), sql)
    return row?.version == null ? undefined : row
  }

  async #query(sql: string, values: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#connections.query(sql, values, signal)
      } catch (error) {
        // Under a stricter isolation than the default, the loser of a race gets this error. It has had no effect.
        if (!hasState(error, ROLLED_BACK) || attempt === ATTEMPTS_MAX) throw explain(error, sql)
      }
    }
  }
}
