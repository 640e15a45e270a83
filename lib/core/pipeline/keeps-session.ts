/** The requests that a peer takes even past `outstandingMax`, since refusing one costs a session more than one call. */
import type { Request } from '../../model/messages/request.js'
import type { Attachment } from '../input.js'

/** They keep the session alive, close it, add identities or restore watches. */
const always: ReadonlySet<Request['kind']> = new Set(['ping', 'closeSession', 'authenticated', 'setWatches'])

export function keepsSession({ kind }: Request, { embedded }: Attachment): boolean {
  // The heartbeat of `connect()` is a sync. On the wire, its refusal would take the same place in the queue.
  return always.has(kind) || (kind === 'sync' && !embedded)
}
