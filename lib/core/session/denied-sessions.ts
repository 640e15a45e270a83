/**
 * Sessions that a client wanted to resume and that this leader called unknown. The former peer of such a session may
 * know it as a local one, and may be upgrading it at this moment. The client has been told that the session is over, so
 * the upgrade is refused (C16).
 * - The latest `MAX` are remembered.
 * - A question with a wrong password does not block the owner's upgrade (S7).
 */
import type { PeerId, SessionId } from '../../model/ids.js'
import type { ForwardedRequest, Revalidate } from '../../model/messages/messages.js'
import { samePassword } from './same-password.js'

const MAX = 1000

interface Denied {
  readonly password: Uint8Array
  /** The peer that knew the session, once it has asked to create it. */
  former: PeerId | undefined
}

export class DeniedSessions {
  /** The oldest first. */
  readonly #denied = new Map<SessionId, Denied>()

  add({ session, password }: Revalidate): void {
    if (this.#denied.get(session)?.former !== undefined) return
    this.#denied.delete(session)
    this.#denied.set(session, { password, former: undefined })
    if (this.#denied.size > MAX) this.#denied.delete(this.#denied.keys().next().value!)
  }

  /** Whether the request is of a denied session and comes from the peer that knew it. */
  refuses(from: PeerId, { session, request }: Pick<ForwardedRequest, 'session' | 'request'>): boolean {
    const denied = this.#denied.get(session)
    if (denied === undefined) return false
    if (request.kind === 'createSession' && samePassword(denied.password, request.password)) denied.former = from
    return denied.former === from
  }
}
