import type { SessionId } from '../../model/ids.js'
import type { Proposal } from '../../model/messages/proposal.js'
import { isAfter } from '../../model/zxid.js'
import type { AttachedClient } from './clients.js'

export class RequestsInDoubt {
  readonly #bySession = new Map<SessionId, Proposal[]>()

  /** @param unapplied the entries of the new leader's log that are not applied here. */
  constructor(unapplied: readonly Proposal[]) {
    for (const proposal of unapplied) {
      const others = this.#bySession.get(proposal.session)
      if (others === undefined) this.#bySession.set(proposal.session, [proposal])
      else others.push(proposal)
    }
  }

  /** Marks the requests to submit again. False if the session has moved. */
  reconcile(client: AttachedClient): boolean {
    // An earlier attachment of this session may have used the same cxids for other requests.
    const own = (this.#bySession.get(client.session) ?? []).filter(({ zxid }) => isAfter(zxid, client.after))
    const inHistory = new Set(own.map(({ cxid }) => cxid))
    const asked = new Set<number>()
    for (const entry of client.outstanding()) {
      if (entry.submitted) asked.add(entry.cxid)
      if (!inHistory.has(entry.cxid)) entry.submitted = false
      entry.syncedAt = undefined
    }
    client.pendingSync = undefined
    return own.every(({ cxid }) => cxid === 0 || asked.has(cxid))
  }
}
