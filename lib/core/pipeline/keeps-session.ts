import type { Request } from '../../model/messages/request.js'
import type { Attachment } from '../input.js'

/** Admitted even past `outstandingMax`: refusing one of these would harm the whole session, not only one call. */
const always: ReadonlySet<Request['kind']> = new Set(['ping', 'closeSession', 'authenticated', 'setWatches'])

export function keepsSession({ kind }: Request, { embedded }: Attachment): boolean {
  // `connect()` uses a sync as its heartbeat. Its refusal would occupy the same slot in the queue.
  return always.has(kind) || (kind === 'sync' && !embedded)
}
