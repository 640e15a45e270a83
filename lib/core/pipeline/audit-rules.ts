/**
 * Decides what is audited:
 * - every denial, for each step of a multi on its own
 * - every end of a session
 * - with `auditWrites`, every write, successful or failed, and every ephemeral that is deleted with its session
 */

import type { ReplyCode } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import type { ReadRequest, RequestKind, WriteRequest } from '../../model/messages/request.ts'
import type { Response } from '../../model/messages/response.ts'
import type { Txn } from '../../model/messages/txn.ts'
import type { Identities } from '../../model/tree/acl.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { Audited } from '../effect.ts'

type Requester = { readonly session: SessionId; readonly identities: Identities }
type Step = { readonly kind: RequestKind; readonly path?: string }

/** How this txn ends a session: closed by its owner, or expired by the leader. Undefined if it had ended before. */
export type Ending = 'closed' | 'expired' | undefined

/** What the audit needs to know of a write besides its txn. */
interface WriteDetails {
  readonly ending: Ending
  /** The ephemerals that are deleted with the session, in order. */
  readonly ephemerals: readonly string[]
  /** Audit every write, not only denials and ends of sessions (`auditWrites`). */
  readonly all: boolean
}

export function auditedWrite(
  request: WriteRequest,
  { session, identities }: Requester,
  zxid: Zxid,
  txn: Txn,
  { ending, ephemerals, all }: WriteDetails,
): readonly Audited[] {
  const requester = { session, identities, zxid }
  if (request.kind === 'closeSession') {
    if (ending === undefined) return []
    const result = ending === 'closed' ? 'OK' : 'SESSION_EXPIRED'
    const gone = all ? ephemerals : []
    return [
      { operation: 'closeSession', result, path: undefined, ...requester },
      ...gone.map(path => ({ operation: 'deleteEphemeral', result: 'OK', path, ...requester }) as const),
    ]
  }
  const eventsOf = (step: Step, txn: Txn): readonly Audited[] => {
    const result = txn.kind === 'error' ? txn.code : 'OK'
    if (!(all || result === 'NO_AUTH') || isNoWrite(step, result)) return []
    return [{ operation: step.kind, result, path: 'path' in txn ? txn.path : step.path, ...requester }]
  }
  if (request.kind !== 'multi' || txn.kind !== 'multi') return eventsOf(request, txn)
  // Only the step that failed is audited, since the multi changed nothing.
  const failed = txn.steps.findIndex(step => step.kind === 'error' && step.code !== 'OK')
  if (failed >= 0) return eventsOf(request.steps[failed]!, txn.steps[failed]!)
  return txn.steps.flatMap((step, at) => eventsOf(request.steps[at]!, step))
}

/** False if `auditedWrite` has an event only with `all`. */
export function mayNeedAudit(request: WriteRequest, txn: Txn): boolean {
  return request.kind === 'closeSession' || (txn.kind === 'multi' ? txn.steps[0] : txn)?.kind === 'error'
}

/** Requests that are not meant to change the tree: a check that holds, a createSession, an invalid request. */
function isNoWrite({ kind }: Step, result: ReplyCode): boolean {
  return kind === 'createSession' || kind === 'invalid' || (kind === 'check' && result === 'OK')
}

export function auditedRead(
  request: ReadRequest,
  { session, identities }: Requester,
  response: Response,
): readonly Audited[] {
  const requester = { session, identities, zxid: undefined }
  if (isRefused(response)) return [denied(request, requester)]
  if (request.kind !== 'multiRead' || response.kind !== 'multiRead') return []
  return request.steps.filter((_, at) => isRefused(response.results[at]!)).map(step => denied(step, requester))
}

/** The audit event of a request that an ACL denied. */
export function denied(step: Step, requester: Requester & Pick<Audited, 'zxid'>): Audited {
  const { session, identities, zxid } = requester
  return { operation: step.kind, result: 'NO_AUTH', session, identities, path: step.path, zxid }
}

function isRefused(response: Response): boolean {
  return response.kind === 'error' && response.code === 'NO_AUTH'
}
