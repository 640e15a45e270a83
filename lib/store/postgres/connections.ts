/**
 * The connections of one store. They take few processes of the server, whatever fails.
 * - A process that waits for a lock or a replica does not notice the end of its connection. So a failed statement
 *   keeps its place, until the server says that it has ended. A pooler hides the process, so a comment names it.
 * - An instance that has ended counts nothing. So a new connection first waits for the table with a limit.
 * - No statement is cancelled, because that would make a commit visible without its replica.
 * - A failed or overdue statement closes the idle connections. After a failover they may lead to a replica, or nowhere.
 */
import { randomUUID } from 'node:crypto'
import { reasonIn } from '../../model/errors.ts'
import { systemClock } from '../../platform/clock.ts'
import { awaitAtMost, within } from '../../platform/waits.ts'
import { type PostgresResult, requireOptional } from '../optional-package.ts'
import { Connection } from './connection.ts'
import { driverUrl } from './driver-url.ts'
import { hasState, NO_RIGHT, READ_ONLY } from './postgres-errors.ts'
import { AWAIT_TABLE, CREATE, RUNNING } from './statements.ts'

/** A call that hangs must leave room for its repeat, and for the record. At rest, one or two stay open. */
const PROCESSES_MAX = 4
const IDLE_MS = 10_000
const COUNT_MS = 5000
/** Shorter than the time after which an upload takes the group of a frame. */
const OVERDUE_MS = 900

interface Named {
  readonly connection: Connection
  /** Each of its statements begins with it. */
  readonly comment: string
  hasSeenTable: boolean
}

export class Connections {
  readonly #driver = requireOptional('pg', 'a store at postgres://')
  readonly #clock = systemClock()
  readonly #url
  readonly #prefix = `/* vivarium ${randomUUID()}`
  readonly #all = new Set<Named>()
  /** The last one serves next, so that the others expire. */
  readonly #idle: (Named & { readonly cancelExpiry: () => void })[] = []
  #opened = 0
  #busy = 0
  #failed = 0
  /** So many of the failed statements are known to have ended. */
  #ended = 0
  /** Resolves with what the others wait for. */
  #counting: Promise<string> | undefined
  /** Resolves when the next call ends. */
  #freed: PromiseWithResolvers<void> | undefined
  #isClosed = false

  /** Throws BAD_OPTIONS. */
  constructor(url: string) {
    this.#url = driverUrl(url)
  }

  async query(sql: string, values: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    signal.throwIfAborted()
    while (!this.#hasRoom) await this.#waitForRoom(signal)
    this.#busy += 1
    try {
      return await this.#run(sql, values, signal)
    } finally {
      this.#busy -= 1
      this.#freed?.resolve()
      this.#freed = undefined
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#closeIdle()
    await Promise.all([...this.#all].map(({ connection }) => connection.close()))
  }

  /** Beside failed statements, the last place is for the count of them. */
  get #hasRoom(): boolean {
    const left = this.#failed - this.#ended
    return this.#busy + left + Math.min(left, 1) < PROCESSES_MAX
  }

  async #waitForRoom(signal: AbortSignal): Promise<void> {
    const wait = <T>(work: Promise<T>) => awaitAtMost(this.#clock, { signal }, work, () => signal.throwIfAborted())
    if (this.#failed > this.#ended) {
      this.#counting ??= within(this.#clock, COUNT_MS, undefined, limit => this.#count(limit)).finally(() => {
        this.#counting = undefined
      })
      const reasons = await wait(this.#counting)
      if (this.#hasRoom) return
      if (this.#busy === 0)
        throw new Error(`earlier statements of this instance still wait in PostgreSQL (pg_stat_activity: ${reasons})`)
    }
    this.#freed ??= Promise.withResolvers()
    await wait(this.#freed.promise)
  }

  async #count(signal: AbortSignal): Promise<string> {
    const failed = this.#failed
    const { rows } = await this.#run(RUNNING, [this.#prefix], signal).catch(error => {
      // A role that may not see its statements must still get over an outage.
      if (hasState(error, NO_RIGHT)) return { rows: [] }
      throw signal.aborted ? new Error(`no answer within ${COUNT_MS} ms`) : error
    })
    const open = [...this.#all].filter(({ connection }) => connection.isOpen)
    const left = rows.filter(({ query }) => !open.some(({ comment }) => query!.startsWith(comment)))
    this.#ended = failed - left.length
    return [...new Set(left.map(({ reason }) => reason))].join(', ')
  }

  async #run(sql: string, values: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    const named = this.#takeIdle() ?? (await this.#open(signal))
    const { connection, comment } = named
    const cancelOverdue = this.#clock.schedule(OVERDUE_MS, () => this.#closeIdle())
    try {
      if (!named.hasSeenTable && sql !== RUNNING && sql !== CREATE) {
        await connection.query(comment + AWAIT_TABLE, [], signal)
        named.hasSeenTable = true
      }
      const result = await connection.query(comment + sql, values, signal)
      if (result.rows[0]?.replica === 'true') throw Object.assign(new Error('it is a replica'), { code: READ_ONLY })
      const cancelExpiry = this.#isClosed ? undefined : this.#clock.schedule(IDLE_MS, () => void connection.close())
      if (cancelExpiry) this.#idle.push({ ...named, cancelExpiry })
      return result
    } catch (error) {
      if (sql !== RUNNING) this.#failed += 1
      void connection.close()
      this.#closeIdle()
      throw error
    } finally {
      cancelOverdue()
    }
  }

  #takeIdle(): Named | undefined {
    for (let idle = this.#idle.pop(); idle !== undefined; idle = this.#idle.pop()) {
      idle.cancelExpiry()
      if (idle.connection.isOpen) return idle
    }
    return undefined
  }

  #closeIdle(): void {
    for (let idle = this.#takeIdle(); idle !== undefined; idle = this.#takeIdle()) void idle.connection.close()
  }

  async #open(signal: AbortSignal): Promise<Named> {
    if (this.#isClosed) throw new Error('the store is closed')
    const connection = new Connection(this.#driver, this.#url, this.#clock)
    const named = { connection, comment: `${this.#prefix} ${++this.#opened} */ `, hasSeenTable: false }
    this.#all.add(named)
    void connection.closed.then(() => this.#all.delete(named))
    await connection.connect(signal).catch(cause => {
      const { hints } = this.#url
      if (hints.length === 0 || signal.aborted) throw cause
      throw Object.assign(new Error([reasonIn(cause) || cause.code, ...hints].join('. '), { cause }), {
        code: cause.code,
      })
    })
    return named
  }
}
