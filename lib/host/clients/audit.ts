/**
 * Audit events for operators: start and stop of a peer, authentications, ACL denials, ended sessions, and with
 * `auditWrites` every write.
 *
 * - Each peer reports only its own decisions, so each decision appears once across the ensemble.
 * - No event contains a secret or a hash of one.
 * - A listener that throws does not affect the peer.
 */
import type { Audited } from '../../core/effect.ts'
import type { Access } from '../../core/tree/access.ts'
import type { ErrorCode } from '../../model/errors.ts'
import { type PeerId, type SessionId, sessionIdToBigint } from '../../model/ids.ts'
import { withJsonForm } from '../../model/json-form.ts'
import type { ClientIdentity } from '../../model/messages/response.ts'
import type { Identities } from '../../model/tree/acl.ts'
import { zxidToBigint } from '../../model/zxid.ts'
import { bindContext } from '../../platform/async-context.ts'
import { FailureLog } from '../../platform/failure-log.ts'
import type { Logger } from '../../platform/logger.ts'
import { checkUnawaited, NOT_SUBSCRIBED } from '../../platform/returned-work.ts'
import { queueMicrotask } from '../../platform/timers.ts'

/**
 * One entry of the audit trail.
 *
 * A write has its final path. A `multi` has an event for each step, or for the one that made it fail. A leader that
 * fails may have reported a write that its successor decides again. The two events have different zxids, and the first
 * write never took effect.
 *
 * @example Peer.open({ …, audit: event => journal.write(event) })
 */
export interface AuditEvent {
  /** Wall-clock milliseconds of the reporting peer. */
  readonly time: number
  readonly peer: PeerId
  /**
   * `serverStart`, `serverStop`, `addAuth`, `closeSession`, the name of a denied request, or `snapshot` for a request
   * for all data. With `auditWrites` also the name of every write, `reap` for a deleted container or TTL znode, and
   * `deleteEphemeral` for a znode that was deleted with its session.
   */
  readonly operation: string
  /** `OK`, or the error code: AUTH_FAILED, NO_AUTH, or SESSION_EXPIRED for a session that timed out. */
  readonly result: ErrorCode
  /** Undefined for a client that has no session yet. */
  readonly session: bigint | undefined
  /** The client's identities, by scheme and name. None for a session that expired. */
  readonly identities: readonly ClientIdentity[]
  /** The client's address; undefined for a client inside a process of the ensemble. */
  readonly address: string | undefined
  readonly path: string | undefined
  /** The transaction of a write. The write has no effect if the leader fails to commit it. */
  readonly zxid: bigint | undefined
}

/** The option `audit`: it gets each entry of the audit trail. */
export type AuditListener = (event: AuditEvent) => void

/** The listener in the current context. What it throws or rejects with goes to the log. */
export function guardAudit(listener: AuditListener, clock: { now(): number }, logger: Logger): AuditListener {
  const log = new FailureLog(clock, (message, fields) => logger.error(message, fields))
  const failed = (error: unknown): void => log.write('the listener of audit events threw', { error })
  let hasWarned = false
  const notSubscribed = (): void => {
    if (!hasWarned) logger.warn(`the listener of audit events ${NOT_SUBSCRIBED}`)
    hasWarned = true
  }
  return bindContext(event => {
    try {
      checkUnawaited(listener(event), failed, notSubscribed)
    } catch (error) {
      failed(error)
    }
  })
}

interface AuditDependencies {
  readonly peer: PeerId
  readonly access: Pick<Access, 'userName'>
  /** Must not throw. */
  readonly listener: AuditListener | undefined
  readonly wall: () => number
}

type Decision = Pick<AuditEvent, 'operation' | 'result'> &
  Partial<Pick<Audited, 'identities' | 'path' | 'zxid'>> & { readonly session?: SessionId | undefined }

export class Audit {
  readonly #dependencies: AuditDependencies
  #stopped = false

  constructor(dependencies: AuditDependencies) {
    this.#dependencies = dependencies
  }

  started(): void {
    this.#emit({ operation: 'serverStart', result: 'OK' })
  }

  /** Reports the first call only: a peer can fail while it closes. */
  stopped(result: ErrorCode): void {
    if (this.#stopped) return
    this.#stopped = true
    this.#emit({ operation: 'serverStop', result })
  }

  decided(event: Audited): void {
    this.#emit(event, addressIn(event.identities))
  }

  /** @param identities the client's identities after the request. A refused request adds none. */
  authenticated(
    result: 'OK' | 'AUTH_FAILED' | 'IDENTITY_LIMIT',
    session: SessionId | undefined,
    identities: Identities,
    address?: string,
  ): void {
    this.#emit({ operation: 'addAuth', result, session, identities }, address)
  }

  /** A client without a session has requested an operation on the whole peer. */
  administered(operation: string, result: ErrorCode, identities: Identities, address: string | undefined): void {
    this.#emit({ operation, result, identities, path: '/' }, address)
  }

  #emit({ operation, result, session, identities = [], path, zxid }: Decision, address?: string): void {
    const { peer, access, listener, wall } = this.#dependencies
    if (listener === undefined) return
    const event: AuditEvent = {
      time: wall(),
      peer,
      operation,
      result,
      // The leader's own transactions have session 0.
      session: (session && sessionIdToBigint(session)) || undefined,
      identities: identities.map(identity => ({ scheme: identity.scheme, user: access.userName(identity) })),
      address,
      path,
      zxid: zxid && zxidToBigint(zxid),
    }
    queueMicrotask(() => listener(withJsonForm(event)))
  }
}

/** Every remote client has its address as an `ip` identity. */
function addressIn(identities: Identities): string | undefined {
  return identities.find(({ scheme }) => scheme === 'ip')?.id
}
