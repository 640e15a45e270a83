/**
 * A store in the table `vivarium.objects` of PostgreSQL. Its own schema keeps it from the application's migrations.
 * - Each call is one statement, and no session has any state. So a pooler in transaction mode works.
 * - A version is random. A counter would repeat after a failover to a replica that lacks the last commits.
 * - A version also names the timeline, so a decision from before a failover is refused after it.
 */
import { randomUUID } from 'node:crypto'
import { checkName } from '../object-name.ts'
import type { PostgresResult } from '../optional-package.ts'
import type { Guard, NameRange, Store, StoredObject, StoreTraits } from '../store.ts'
import { POSTGRES_TRAITS } from '../store-url.ts'
import { Connections } from './connections.ts'
import { explain, hasState, NO_KEY, ROLLED_BACK, unlessNoTable } from './postgres-errors.ts'
import {
  CREATE,
  DELETE,
  DELETE_ROWS,
  HAS,
  INSERT,
  INSERT_ROW,
  READ,
  READ_AT,
  READ_ROWS,
  UPDATE,
  UPDATE_AT,
} from './statements.ts'

const ATTEMPTS_MAX = 4

type Columns = PostgresResult['rows'][number]

interface UpdatedRow {
  readonly version: string
  readonly ctid: unknown
  /** The parameters of the statements that it guards. */
  readonly values: readonly unknown[]
}

export class PostgresStore implements Store {
  readonly maxBytes = 16 * 1024 * 1024
  readonly #fleet: string
  readonly #connections: Connections
  /** By name, the row that this adapter has last updated. */
  readonly #updated = new Map<string, UpdatedRow>()

  /** Throws BAD_OPTIONS. */
  constructor({ url, fleet }: { readonly url: string; readonly fleet: string }) {
    this.#fleet = fleet
    this.#connections = new Connections(url)
  }

  /** A getter, so that `{ ...store, read, write }` lacks it. The journal would go past that adapter's methods. */
  get traits(): StoreTraits {
    return {
      ...POSTGRES_TRAITS,
      keepsDeleted: () => true,
      rows: {
        insert: (name, data, guard, signal) => this.#guarded(INSERT_ROW, [name, bytesOf(data)], guard, signal),
        read: (...given) => this.#readRows(...given),
        delete: ({ after, until }, guard, signal) => this.#guarded(DELETE_ROWS, [after, until], guard, signal),
      },
    }
  }

  async read(name: string, signal: AbortSignal): Promise<StoredObject | undefined> {
    const own = this.#updated.get(name)
    const found = own && objectIn(await this.#select(READ_AT, [name, own.ctid], signal))
    if (found !== undefined) return found
    if (this.#updated.get(name) === own) this.#updated.delete(name)
    return objectIn(await this.#select(READ, [checkName(name)], signal))
  }

  async write(name: string, data: Uint8Array, expected: string | undefined, signal: AbortSignal) {
    const version = randomUUID()
    const row = [this.#fleet, checkName(name), version, bytesOf(data)]
    if (expected === undefined) {
      const [created] = (await this.#insert(row, signal)).rows
      return created && `${version}@${created.timeline}`
    }
    const own = this.#updated.get(name)
    const update = async (sql: string, ...place: unknown[]) =>
      onlyOne((await this.#query(sql, [...row, expected, ...place], signal).catch(unlessNoTable))?.rows ?? [])
    // `vacuum full` moves a row.
    const updated = (own?.version === expected && (await update(UPDATE_AT, own.ctid))) || (await update(UPDATE))
    if (updated === undefined) return undefined
    const written = version + expected.slice(expected.indexOf('@'))
    const { ctid, xmin, started } = updated
    this.#updated.set(name, { version: written, ctid, values: [ctid, xmin, version, started] })
    return written
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    this.#updated.delete(name)
    await this.#query(DELETE, [this.#fleet, checkName(name)], signal).catch(unlessNoTable)
  }

  async hasObject(name: string, signal: AbortSignal): Promise<boolean> {
    return onlyOne(await this.#select(HAS, [checkName(name)], signal)) !== undefined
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

  /** Resolves with false unless the guard is the row that this adapter has last updated. */
  async #guarded(sql: string, values: unknown[], guard: Guard, signal: AbortSignal): Promise<boolean> {
    const updated = this.#updated.get(guard.name)
    if (updated?.version !== guard.version) return false
    const result = await this.#query(sql, [this.#fleet, ...values, ...updated.values], signal).catch(unlessNoTable)
    return result?.rowCount === 1
  }

  async #readRows(name: string, { after, until }: NameRange, signal: AbortSignal) {
    const all = await this.#select(READ_ROWS, [after, until, checkName(name)], signal)
    const rows = all.flatMap(row =>
      row.name === name ? [] : { name: row.name!, data: Buffer.from(row.data!, 'base64') },
    )
    return { object: objectIn(all.filter(row => row.name === name)), rows }
  }

  async #select(sql: string, values: unknown[], signal: AbortSignal): Promise<Columns[]> {
    const result = await this.#query(sql, [this.#fleet, ...values], signal).catch(unlessNoTable)
    return result?.rows.filter(({ version }) => version != null) ?? []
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

function objectIn(rows: readonly Columns[]): StoredObject | undefined {
  const { data, version, timeline } = onlyOne(rows) ?? {}
  return version
    ? { data: Buffer.from(data!, 'base64'), version: `${version}@${timeline}`, timeline: timeline! }
    : undefined
}

/** Release 0.13 has inserted rows while the table had no key. */
function onlyOne([row, second]: readonly Columns[]): Columns | undefined {
  if (second !== undefined) throw explain(Object.assign(new Error('it has several rows'), { code: NO_KEY }), READ)
  return row
}

function bytesOf(data: Uint8Array): Buffer {
  return Buffer.from(data.buffer, data.byteOffset, data.length)
}
