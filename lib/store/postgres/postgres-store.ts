/**
 * A store in the table `vivarium.objects` of PostgreSQL. Its own schema keeps it from the application's migrations.
 * - Each call is one statement, and no session has any state. So a pooler in transaction mode works.
 * - A version is random. A counter would repeat after a failover to a replica that lacks the last commits.
 * - A version also names the timeline, so a decision from before a failover is refused after it.
 * - A connection serves no call after a failed one. After a failover it may lead to a replica, or to nothing.
 */
import { randomUUID } from 'node:crypto'
import { Socket } from 'node:net'
import { promisify } from 'node:util'
import { systemClock } from '../../platform/clock.ts'
import { onAbort, waitFor } from '../../platform/waits.ts'
import { checkName } from '../object-name.ts'
import { type PostgresPool, type PostgresResult, requireOptional } from '../optional-package.ts'
import type { Store, StoredObject } from '../store.ts'
import { POSTGRES_TRAITS } from '../store-url.ts'
import { explain, hasState, READ_ONLY, ROLLED_BACK, unlessNoTable } from './postgres-errors.ts'
import { CREATE, DELETE, HAS, INSERT, READ, UPDATE } from './statements.ts'

/** A call that hangs must leave room for its repeat, and for the record. At rest, one or two stay open. */
const CONNECTIONS_MAX = 4
/** Shorter than the timeout of a call, so that its error has the cause. */
const CONNECT_MS = 4500
const CLOSE_MS = 250
const ATTEMPTS_MAX = 4

export class PostgresStore implements Store {
  readonly maxBytes = 16 * 1024 * 1024
  readonly traits = POSTGRES_TRAITS
  readonly #fleet: string
  readonly #pool: PostgresPool
  readonly #sockets = new Set<Socket>()
  #closing: Promise<void> | undefined

  constructor({ url, fleet }: { readonly url: string; readonly fleet: string }) {
    const { Pool } = requireOptional('pg', 'a store at postgres://')
    this.#fleet = fleet
    this.#pool = new Pool({
      connectionString: url,
      fallback_application_name: 'vivarium',
      max: CONNECTIONS_MAX,
      connectionTimeoutMillis: CONNECT_MS,
      stream: () => this.#newSocket(),
    })
    // A call reports the error of its connection. An idle connection that fails is replaced.
    this.#pool.on('error', () => {}).on('connect', client => client.on('error', () => {}))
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
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    // A server that hangs never answers the end of a connection.
    await waitFor<void>(
      systemClock(),
      { ms: CLOSE_MS },
      () => {},
      resolve => void this.#pool.end().then(resolve, resolve),
    )
    for (const socket of this.#sockets) socket.destroy()
  }

  async #insert(row: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    const result = await this.#query(INSERT, row, signal).catch(unlessNoTable)
    if (result !== undefined) return result
    await this.#query(CREATE, [], signal)
    return this.#query(INSERT, row, signal)
  }

  async #find(sql: string, name: string, signal: AbortSignal) {
    const row = (await this.#query(sql, [this.#fleet, checkName(name)], signal).catch(unlessNoTable))?.rows[0]
    return row?.version == null ? undefined : row
  }

  async #query(sql: string, values: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#send(sql, values, signal)
      } catch (error) {
        // Under a stricter isolation than the default, the loser of a race gets this error. It has had no effect.
        if (!hasState(error, ROLLED_BACK) || attempt === ATTEMPTS_MAX) throw explain(error, sql)
      }
    }
  }

  async #send(sql: string, values: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    signal.throwIfAborted()
    const client = await this.#pool.connect()
    let isHeld = true
    const release = (isBroken: boolean): void => {
      if (isHeld) client.release(isBroken)
      isHeld = false
    }
    if (signal.aborted) release(false)
    signal.throwIfAborted()
    const unlisten = onAbort(signal, () => release(true))
    try {
      // The driver's own promise keeps the values and the result until a full garbage collection.
      const result = await promisify(client.query).call(client, sql, values)
      if (result.rows[0]?.replica === 'true') throw Object.assign(new Error('it is a replica'), { code: READ_ONLY })
      release(false)
      return result
    } finally {
      unlisten()
      release(true)
    }
  }

  #newSocket(): Socket {
    const socket = new Socket()
    this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)))
    return socket
  }
}
