/**
 * Establishes a session with one server, and returns a connection that is ready for requests.
 *
 * - A session that an attempt has opened is resumed by the next attempt, so failures leave no sessions behind.
 * - Read-only mode is requested only after a round in which no server with a leader answered.
 * - A read-only server and an ensemble do not share sessions. A session without ephemerals is replaced by a new one.
 */
import type { AttachOptions } from '../../client/channel/channel.ts'
import { PASSWORD_BYTES } from '../jute/records.ts'
import { Level, type ServerCapabilities } from './dialects/server-capabilities.ts'
import { ConnectError } from './handshake.ts'
import type { Attempt, ClientState } from './server-search.ts'
import type { Grant } from './session-lease.ts'
import type { WireConnection } from './wire-connection.ts'
import type { Endpoint } from './wire-dependencies.ts'

export interface OpenedSession {
  readonly endpoint: Endpoint
  readonly connection: WireConnection
  readonly capabilities: ServerCapabilities
  readonly grant: Grant
  /** The session has a former connection with unanswered requests (wire-attachment.ts). */
  readonly needsFence: boolean
}

export class SessionOpener {
  readonly #state: ClientState
  readonly #requested: AttachOptions
  /** The session that an earlier attempt created. */
  #opened: AttachOptions['resume']

  constructor(state: ClientState, requested: AttachOptions) {
    this.#state = state
    this.#requested = state.lease.isReadOnly ? { ...requested, resume: undefined } : requested
  }

  /** @param highest the highest level that the server may still have */
  async attempt(attempt: Attempt, highest: Level = Level.zookeeper37): Promise<OpenedSession> {
    const { options, lease, deps } = this.#state
    const readOnly = options.readOnly && attempt.round % 2 === 1 && !lease.hasEphemerals
    const resume = readOnly ? undefined : (this.#requested.resume ?? this.#opened)
    const requestedAt = deps.clock.now()
    const handshake = attempt.dial({ ...this.#requested, resume, readOnly })
    const granted = await handshake.granted.catch(failure => explained(failure, options.tls !== undefined))
    if (granted.timeOut <= 0) {
      this.#opened = undefined
      const isOwn = resume !== undefined && resume === this.#requested.resume
      throw new ConnectError('the server has refused the session', isOwn ? 'SESSION_EXPIRED' : 'CONNECTION_LOSS')
    }
    const { sessionId: session, timeOut: timeoutMs } = granted
    const password = granted.passwd ?? new Uint8Array(PASSWORD_BYTES)
    const grant = { session, password, timeoutMs, readOnly: granted.readOnly === true, requestedAt }
    if (!grant.readOnly) this.#opened = grant
    // The server has a leader again, so the client can resume its own session.
    if (readOnly && !grant.readOnly) return this.attempt({ ...attempt, round: 0 }, highest)

    await handshake.authenticate({ session, level: highest })
    const needsFence = lease.needsFence && session === this.#requested.resume?.session
    const level = await handshake.level({ session, level: highest }, !needsFence)
    if (level === undefined) return this.attempt(attempt, (highest - 1) as Level)
    const capabilities = { session, level }
    // A deposed leader of Apache ZooKeeper still lets sessions resume.
    if (level !== Level.vivarium && resume !== undefined && lease.hasEphemerals) {
      const answer = await handshake.request({ kind: 'sync', path: '/' }, capabilities)
      if ('code' in answer) throw new ConnectError(`the server answers with ${answer.code}`)
    }
    return { endpoint: attempt.endpoint, connection: handshake.connection, capabilities, grant, needsFence }
  }
}

/** Adds the likely causes, since a server gives no reason when it rejects a connect request. */
function explained(failure: ConnectError, isTls: boolean): never {
  if (!/has closed|ECONNRESET/.test(failure.message)) throw failure
  const last = isTls ? "refuse this client's certificate" : 'expect TLS'
  throw new ConnectError(`${failure.message} (it may lack a leader, be behind this client, be full, or ${last})`)
}
