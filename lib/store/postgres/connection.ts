/**
 * One connection of the package `pg`, which runs one statement at a time.
 * - Whatever the driver throws or emits fails the call, and closes the socket. The driver leaves that open after some
 *   errors of a login, and throws others from its listeners, which would end the thread.
 * - A commit whose wait for a synchronous replica was cancelled is a failure, although the server reports success.
 */
import type { EventEmitter } from 'node:events'
import { Socket } from 'node:net'
import type { Clock } from '../../platform/clock.ts'
import { awaitAtMost, onAbort } from '../../platform/waits.ts'
import type { PostgresClient, PostgresDriver, PostgresResult } from '../optional-package.ts'
import { StoreRefusal } from '../room/refusal.ts'
import type { DriverUrl } from './driver-url.ts'

/** Shorter than the timeout of a call, so that its error has the cause. */
const CONNECT_MS = 4500
const CLOSE_MS = 250
const UNREPLICATED = 'PostgreSQL has cancelled the wait of a commit, so its synchronous replica may lack the write'
const UNBOUND =
  'the URL has channel_binding=require, which needs sslmode, a login by SCRAM at a server that offers the binding, ' +
  'and pg 8.14 or later'

type Done<T> = (error: unknown, result: T) => void

export class Connection {
  /** Resolves when the socket has closed. */
  readonly closed: Promise<void>
  readonly #socket = new Socket()
  readonly #client: PostgresClient
  readonly #clock: Pick<Clock, 'schedule'>
  /** Of the call in flight. */
  #reject: ((error: unknown) => void) | undefined
  #isEnding = false

  /** Throws if the driver refuses the URL, or cannot read a file that it names. */
  constructor({ Client }: PostgresDriver, { url, bindsChannel, tls }: DriverUrl, clock: Pick<Clock, 'schedule'>) {
    this.#clock = clock
    this.closed = new Promise(resolve => this.#socket.once('close', () => resolve()))
    this.#client = new Client({
      connectionString: url,
      fallback_application_name: 'vivarium',
      enableChannelBinding: bindsChannel,
      stream: this.#socket,
    })
    const { connection } = this.#client
    // The URL would replace an option `ssl`. The driver hides the key from a copy.
    connection.ssl &&= { ...connection.ssl, key: connection.ssl.key, ...tls }
    this.#client.on('error', this.#fail)
    // The text of the warning depends on the server's language.
    this.#client.on('notice', ({ routine }) => routine === 'SyncRepWaitForLSN' && this.#fail(new Error(UNREPLICATED)))
    this.#catchListeners(this.#socket)
    connection.once('sslconnect', () => this.#catchListeners(connection.stream))
    if (bindsChannel) requireChannelBinding(this.#client)
  }

  get isOpen(): boolean {
    return !this.#isEnding && !this.#socket.destroyed
  }

  async connect(signal: AbortSignal): Promise<void> {
    const late = () => this.#fail(new Error(`PostgreSQL has accepted no connection within ${CONNECT_MS} ms`))
    const cancel = this.#clock.schedule(CONNECT_MS, late)
    await this.#call(signal, done => this.#client.connect(done))
      .catch(error => {
        this.#fail(error)
        throw error
      })
      .finally(cancel)
  }

  query(sql: string, values: unknown[], signal: AbortSignal): Promise<PostgresResult> {
    // The driver's own promise keeps the values and the result until a full garbage collection.
    return this.#call<PostgresResult>(signal, done => this.#client.query(sql, values, done))
  }

  /** It never rejects. */
  async close(): Promise<void> {
    if (this.isOpen && this.#reject === undefined) {
      this.#isEnding = true
      this.#client.end(() => {})
    }
    // A server that hangs never answers the end of a connection.
    await awaitAtMost(this.#clock, { ms: CLOSE_MS }, this.closed)
    this.#fail(new Error('the store is closed'))
  }

  async #call<T>(signal: AbortSignal, begin: (done: Done<T>) => void): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const unlisten = onAbort(signal, () => this.#fail(signal.reason))
    this.#reject = reject
    try {
      signal.throwIfAborted()
      begin((error, result) => (error ? reject(error) : resolve(result)))
      return await promise
    } finally {
      this.#reject = undefined
      unlisten()
    }
  }

  readonly #fail = (error: unknown): void => {
    this.#reject?.(error)
    this.#socket.destroy()
  }

  #catchListeners(stream: EventEmitter): void {
    const emit = stream.emit.bind(stream)
    stream.emit = (name, ...values) => {
      try {
        return emit(name, ...values)
      } catch (error) {
        this.#fail(error)
        return true
      }
    }
  }
}

/** The driver only prefers the binding. These listeners come before its own, so it sends no password without one. */
function requireChannelBinding({ connection, enableChannelBinding }: PostgresClient): void {
  let isBound = false
  const refuse = (): never => {
    throw new StoreRefusal(UNBOUND)
  }
  connection
    .on('authenticationCleartextPassword', refuse)
    .on('authenticationMD5Password', refuse)
    .on('authenticationSASL', ({ mechanisms }) => {
      if (!enableChannelBinding || !mechanisms.includes('SCRAM-SHA-256-PLUS')) refuse()
    })
    .on('authenticationSASLFinal', () => (isBound = true))
    .once('readyForQuery', () => isBound || refuse())
}
