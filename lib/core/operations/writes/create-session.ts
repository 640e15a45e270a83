/**
 * createSession: requested by the peer that a client attaches to. That peer chooses the id and the password.
 * Nothing is checked: a repeated request writes the same record. ZooKeeper: OpCode.createSession.
 */
import type { CreateSessionRequest } from '../../../model/messages/request.js'
import { DONE, type DoneResponse } from '../../../model/messages/response.js'
import type { CreateSessionTxn } from '../../../model/messages/txn.js'
import type { AppliedOperation, ApplyContext, PrepareContext } from '../operation.js'

export const createSession: AppliedOperation<CreateSessionRequest, CreateSessionTxn> = {
  kind: 'write',
  needsSpace: false,
  prepare: prepareCreateSession,
  apply: applyCreateSession,
}

function prepareCreateSession(request: CreateSessionRequest, context: PrepareContext): CreateSessionTxn {
  const { session, timeoutMs, password } = request
  context.sessions.opened(session, context.zxid)
  return { kind: 'createSession', session, timeoutMs, password }
}

function applyCreateSession(txn: CreateSessionTxn, { replica }: ApplyContext): DoneResponse {
  const { session, timeoutMs, password } = txn
  replica.sessions.add({ session, timeoutMs, password })
  return DONE
}
