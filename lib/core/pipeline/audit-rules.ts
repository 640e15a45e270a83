/**
 * Decides what is audited:
 * - every denial, for each step of a multi on its own
 * - every end of a session
 * - with `auditWrites`, every write, successful or failed, and every ephemeral that is deleted with its session
 */

import type { ReplyCode } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import type { ReadRequest, RequestKind, WriteRequest } from '../../model/messages/request.js'
import type { Response } from '../../model/messages/response.js'
import type { Txn } from '../../model/messages/txn.js'
import type { Identities } from '../../model/tree/acl.js'
import type { Zxid } from '../../model/zxid.js'
import type { Audited } from '../effect.js'

type Who = { readonly session: SessionId; readonly identities: Identities }
type Asked = { readonly kind: RequestKind; readonly path?: string }

/** How this txn ends a session: closed by its owner, or expired by the leader. Undefined if it had ended before. */
export type Ending = 'closed' | 'expired' | undefined

/** What the audit needs to know of a write besides its txn. */
export interface Circumstances {
  readonly ending: Ending
  /** The ephemerals that are deleted with the session, in order. */
  readonly ephemerals: readonly string[]
  /** Audit every write, not only denials and ends of sessions (`auditWrites`). */
  readonly all: boolean
}

export function auditedWrite(
  request: WriteRequest,
  { session, identities }: Who,
  zxid: Zxid,
  txn: Txn,
  { ending, ephemerals, all }: Circumstances,
): readonly Audited[] {
  const who = { session, identities, zxid }
  if (request.kind === 'closeSession') {
    if (ending === undefined) return []
    const result = ending === 'closed' ? 'OK' : 'SESSION_EXPIRED'
    const gone = all ? ephemerals : []
    return [
      { operation: 'closeSession', result, path: undefined, ...who },
      ...gone.map(path => ({ operation: 'deleteEphemeral', result: 'OK', path, ...who }) as const),
    ]
  }
  const told = (asked: Asked, txn: Txn): readonly Audited[] => {
    const result = txn.kind === 'error' ? txn.code : 'OK'
    if (!(all || result === 'NO_AUTH') || isNoWrite(asked, result)) return []
    return [{ operation: asked.kind, result, path: 'path' in txn ? txn.path : asked.path, ...who }]
  }
  if (request.kind !== 'multi' || txn.kind !== 'multi') return told(request, txn)
  // Only the step that failed is audited, since the multi changed nothing.
  const failed = txn.steps.findIndex(step => step.kind === 'error' && step.code !== 'OK')
  if (failed >= 0) return told(request.steps[failed]!, txn.steps[failed]!)
  return txn.steps.flatMap((step, at) => told(request.steps[at]!, step))
}

/** Requests that are not meant to change the tree: a check that holds, a createSession, an invalid request. */
function isNoWrite({ kind }: Asked, result: ReplyCode): boolean {
  return kind === 'createSession' || kind === 'invalid' || (kind === 'check' && result === 'OK')
}

export function auditedRead(
  request: ReadRequest,
  { session, identities }: Who,
  response: Response,
): readonly Audited[] {
  const who = { session, identities, zxid: undefined }
  if (isRefused(response)) return [denied(request, who)]
  if (request.kind !== 'multiRead' || response.kind !== 'multiRead') return []
  return request.steps.filter((_, at) => isRefused(response.results[at]!)).map(step => denied(step, who))
}

/** The audit event of a request that an ACL denied. */
export function denied(asked: Asked, who: Who & Pick<Audited, 'zxid'>): Audited {
  const { session, identities, zxid } = who
  return { operation: asked.kind, result: 'NO_AUTH', session, identities, path: asked.path, zxid }
}

function isRefused(response: Response): boolean {
  return response.kind === 'error' && response.code === 'NO_AUTH'
}
