/**
 * Audit events for operators: start and stop of a peer, authentications, denials by ACLs, ends of sessions, and with
 * `auditWrites` every write.
 *
 * - Each peer reports its own decisions. So the events of all peers together have each decision once.
 * - No event has a secret or a hash of one.
 * - A listener that throws does not affect the peer.
 */
import type { Audited } from '../../core/audited.js'
import type { Access } from '../../core/tree/access.js'
import type { ErrorCode } from '../../model/errors.js'
import { type PeerId, type SessionId, sessionIdToBigint } from '../../model/ids.js'
import type { ClientIdentity } from '../../model/messages/response.js'
import type { Identities } from '../../model/tree/acl.js'
import { zxidToBigint } from '../../model/zxid.js'
import type { Logger } from '../../platform/logger.js'

/** @example Peer.open({ …, audit: event => journal.write(event) }) */
export interface AuditEvent {
  /** Wall-clock milliseconds of the reporting peer. */
  readonly time: number
  readonly peer: PeerId
  /**
   * `serverStart`, `serverStop`, `addAuth`, `closeSession`, the name of a denied request, or `snapshot` for a request
   * for all data. With `auditWrites` also the name of every write, `reap` for a znode that went by itself, and
   * `deleteEphemeral` for one that went with its session.
   */
  readonly operation: string
  /**
   * `OK`, or the code of the refusal or failure: AUTH_FAILED, NO_AUTH, SESSION_EXPIRED for a session that timed out.
   */
  readonly result: ErrorCode
  /** Undefined for a client that has none yet. */
  readonly session: bigint | undefined
  /** The client's identities, by scheme and name. None for a session that expired. */
  readonly identities: readonly ClientIdentity[]
  /** The client's address; undefined for a client inside a process of the ensemble. */
  readonly address: string | undefined
  readonly path: string | undefined
  /** The transaction of a write. It has no effect if the leader lost it. */
  readonly zxid: bigint | undefined
}

export type AuditListener = (event: AuditEvent) => void

export interface AuditPorts {
  readonly peer: PeerId
  readonly access: Pick<Access, 'userName'>
  readonly listener: AuditListener | undefined
  readonly wall: () => number
  readonly logger: Logger
}

export class Audit {
  readonly #ports: AuditPorts
  #stopped = false

  constructor(ports: AuditPorts) {
    this.#ports = ports
  }

  started(): void {
    this.#tell('serverStart', 'OK', undefined, [], undefined, undefined, undefined)
  }

  /** Reports the first call only: a peer can fail while it closes. */
  stopped(result: ErrorCode): void {
    if (this.#stopped) return
    this.#stopped = true
    this.#tell('serverStop', result, undefined, [], undefined, undefined, undefined)
  }

  decided({ operation, result, session, identities, path, zxid }: Audited): void {
    this.#tell(operation, result, session, identities, addressIn(identities), path, zxid && zxidToBigint(zxid))
  }

  /** @param identities those of the client after the request. A refused request adds none. */
  authenticated(
    result: 'OK' | 'AUTH_FAILED' | 'IDENTITY_LIMIT',
    session: SessionId | undefined,
    identities: Identities,
    address?: string,
  ): void {
    this.#tell('addAuth', result, session, identities, address, undefined, undefined)
  }

  /** A client without a session has asked for an operation on the whole peer. */
  administered(operation: string, result: ErrorCode, identities: Identities, address: string | undefined): void {
    this.#tell(operation, result, undefined, identities, address, '/', undefined)
  }

  #tell(
    operation: string,
    result: ErrorCode,
    session: SessionId | undefined,
    identities: Identities,
    address: string | undefined,
    path: string | undefined,
    zxid: bigint | undefined,
  ): void {
    const { peer, access, listener, wall, logger } = this.#ports
    if (listener === undefined) return
    const event: AuditEvent = {
      time: wall(),
      peer,
      operation,
      result,
      // The transactions of the leader itself have session 0.
      session: (session && sessionIdToBigint(session)) || undefined,
      identities: identities.map(identity => ({ scheme: identity.scheme, user: access.userName(identity) })),
      address,
      path,
      zxid,
    }
    queueMicrotask(() => {
      try {
        listener(event)
      } catch (error) {
        logger.error('the listener of audit events threw', { error })
      }
    })
  }
}

/** Every client over a network has its address as an identity from the start. */
function addressIn(identities: Identities): string | undefined {
  return identities.find(({ scheme }) => scheme === 'ip')?.id
}
