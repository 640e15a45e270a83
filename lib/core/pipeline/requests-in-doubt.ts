/**
 * Decides what happens to requests that were under way when the leader was lost, by the next leader's history.
 * - A request that is in the history will be answered.
 * - A request that is not there can never be committed, since its epoch is over. It is submitted again.
 * - A txn of the session that this client did not request belongs to another attachment, at another peer: the session
 *   has moved (S6).
 */
import type { SessionId } from '../../model/ids.js'
import type { Proposal } from '../../model/messages/proposal.js'
import { isAfter } from '../../model/zxid.js'
import type { AttachedClient } from './clients.js'

export class RequestsInDoubt {
  readonly #bySession = new Map<SessionId, Proposal[]>()

  /** @param unapplied the part of the new leader's history that is not applied here. */
  constructor(unapplied: readonly Proposal[]) {
    for (const proposal of unapplied) {
      const others = this.#bySession.get(proposal.session)
      if (others === undefined) this.#bySession.set(proposal.session, [proposal])
      else others.push(proposal)
    }
  }

  /** Marks the requests to submit again. False if the session has moved. */
  reconcile(client: AttachedClient): boolean {
    // An earlier attachment of this session may have used the same numbers for other requests.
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
