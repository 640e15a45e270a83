/**
 * Keeps a connection to vivarium open during elections, and fences the session's former connections.
 *
 * A server that keeps a connection open submits its unanswered requests to the next leader. That leader does not know
 * whether the session has moved meanwhile, and could apply a write after the client has found that it had no effect.
 * So a client that leaves requests unanswered first commits an empty write on its next connection. The former server
 * finds a txn of the session that it did not submit, and drops the former connection (S6).
 */
import type { ClientRequest } from '../../model/messages/request.js'
import { sendDirect } from './dialects/dialect.js'
import type { OpenedSession } from './establish-session.js'
import { identifyServer } from './handshake.js'
import type { SessionLease } from './session-lease.js'

/** It needs neither a permission nor disk space. */
const FENCE: ClientRequest = { kind: 'multi', steps: [] }

/** Call before any other request. Later requests are answered after the fence, so the caller need not wait. */
export function fenceFormerConnections({ connection, capabilities }: OpenedSession, lease: SessionLease): void {
  sendDirect(connection, capabilities)(FENCE, answer => {
    if ('code' in answer) return connection.fail(`the server answers with ${answer.code}`)
    lease.needsFence = false
    // Only now, because a server could take the next connection's fence for this one.
    connection.send(identifyServer(true), () => undefined)
  })
}
