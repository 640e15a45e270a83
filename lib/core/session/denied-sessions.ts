import type { PeerId, SessionId } from '../../model/ids.js'
import type { ForwardedRequest, Revalidate } from '../../model/messages/messages.js'
import { samePassword } from './same-password.js'

const MAX = 1000

interface Denied {
  readonly password: Uint8Array
  /** The peer that held the local session, once it has sent the createSession. */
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

  /** Whether the request belongs to a denied session and comes from the peer that held it. */
  refuses(from: PeerId, { session, request }: Pick<ForwardedRequest, 'session' | 'request'>): boolean {
    const denied = this.#denied.get(session)
    if (denied === undefined) return false
    if (request.kind === 'createSession' && samePassword(denied.password, request.password)) denied.former = from
    return denied.former === from
  }
}
