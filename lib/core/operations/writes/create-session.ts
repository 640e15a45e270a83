/**
 * createSession: requested by the peer that a client attaches to. That peer chooses the id and the password.
 * Nothing is checked: a repeated request writes the same record. ZooKeeper: OpCode.createSession.
 */
import type { CreateSessionRequest } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import type { CreateSessionTxn } from '../../../model/messages/txn.ts'
import type { AppliedOperation } from '../operation.ts'

export const createSession: AppliedOperation<CreateSessionRequest, CreateSessionTxn> = {
  kind: 'write',
  needsSpace: false,
  prepare(request, context) {
    const { session, timeoutMs, password } = request
    context.sessions.opened(session, context.zxid)
    return { kind: 'createSession', session, timeoutMs, password }
  },
  apply(txn, { replica }) {
    const { session, timeoutMs, password } = txn
    replica.sessions.add({ session, timeoutMs, password })
    return DONE
  },
}
