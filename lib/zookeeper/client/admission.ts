/**
 * Establishes a session with one server, and returns a connection that is ready for requests.
 *
 * - A session that an attempt has opened is resumed by the next attempt, so failures leave no sessions behind.
 * - Read-only mode is requested only after a round in which no server with a leader answered.
 * - A read-only server and an ensemble do not share sessions. A session without ephemerals is replaced by a new one.
 */
import type { AttachOptions } from '../../client/channel/channel.js'
import { PASSWORD_BYTES } from '../jute/records.js'
import { Level, type Partner } from './dialects/server-capabilities.js'
import { Setback } from './handshake.js'
import type { Attempt, WireParts } from './server-search.js'
import type { Grant } from './session-lease.js'
import type { WireConnection } from './wire-connection.js'
import type { Endpoint } from './wire-dependencies.js'

export interface Admitted {
  readonly endpoint: Endpoint
  readonly connection: WireConnection
  readonly partner: Partner
  readonly grant: Grant
}

export class Admission {
  readonly #parts: WireParts
  readonly #asked: AttachOptions
  /** The session that an earlier attempt created. */
  #opened: AttachOptions['resume']

  constructor(parts: WireParts, asked: AttachOptions) {
    this.#parts = parts
    this.#asked = parts.lease.isReadOnly ? { ...asked, resume: undefined } : asked
  }

  /** @param highest the highest level that the server may still have */
  async attempt(attempt: Attempt, highest: Level = Level.zookeeper37): Promise<Admitted> {
    const { options, lease, ports } = this.#parts
    const readOnly = options.readOnly && attempt.round % 2 === 1 && !lease.hasEphemerals
    const resume = readOnly ? undefined : (this.#asked.resume ?? this.#opened)
    const askedAt = ports.clock.now()
    const handshake = attempt.dial({ ...this.#asked, resume, readOnly })
    const granted = await handshake.granted.catch(setback => explained(setback, options.tls !== undefined))
    if (granted.timeOut <= 0) {
      this.#opened = undefined
      const isOwn = resume !== undefined && resume === this.#asked.resume
      throw new Setback('the server has refused the session', isOwn ? 'SESSION_EXPIRED' : 'CONNECTION_LOSS')
    }
    const { sessionId: session, timeOut: timeoutMs } = granted
    const password = granted.passwd ?? new Uint8Array(PASSWORD_BYTES)
    const grant = { session, password, timeoutMs, readOnly: granted.readOnly === true, askedAt }
    if (!grant.readOnly) this.#opened = grant
    // The server has a leader again, so the client can resume its own session.
    if (readOnly && !grant.readOnly) return this.attempt({ ...attempt, round: 0 }, highest)

    await handshake.authenticate({ session, level: highest })
    const level = await handshake.level({ session, level: highest })
    if (level === undefined) return this.attempt(attempt, (highest - 1) as Level)
    const partner = { session, level }
    // A deposed leader of Apache ZooKeeper still lets sessions resume.
    if (level !== Level.vivarium && resume !== undefined && lease.hasEphemerals) {
      const answer = await handshake.ask({ kind: 'sync', path: '/' }, partner)
      if ('code' in answer) throw new Setback(`the server answers with ${answer.code}`)
    }
    return { endpoint: attempt.endpoint, connection: handshake.connection, partner, grant }
  }
}

/** Adds the likely causes, since a server gives no reason when it rejects a connect request. */
function explained(setback: Setback, isTls: boolean): never {
  if (!/has closed|ECONNRESET/.test(setback.message)) throw setback
  const last = isTls ? "refuse this client's certificate" : 'expect TLS'
  throw new Setback(`${setback.message} (it may lack a leader, be behind this client, be full, or ${last})`)
}
