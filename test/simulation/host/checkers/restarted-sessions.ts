/**
 * S14, from the inputs and effects of the cores:
 * - When a peer grants a new session, no embedded session of an earlier process on its disk is left.
 * - A learner asks to end no other session. At a leader that looks like an expiry, which S9 and S12 check.
 * - The sessions of a process with `keepSessionTimeout` count as other sessions.
 */
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input } from '../../../../lib/core/input.ts'
import type { CoreInitial } from '../../../../lib/host/open-peer.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import type { ClientId, PeerId, SessionId } from '../../../../lib/model/ids.ts'
import { Violation } from '../../checkers/violation.ts'

interface Process {
  /** The embedded sessions of all processes on this disk, including this one. */
  readonly embedded: Set<SessionId>
  readonly former: ReadonlySet<SessionId>
  readonly keepsTimeout: boolean
  /** The clients that have asked for a new session, and whether they are embedded. */
  readonly opening: Map<ClientId, boolean>
}

export class RestartedSessions {
  readonly #disks = new Map<string, Set<SessionId>>()
  readonly #processes = new Map<PeerId, Process>()
  /** A process may also crash before it learns of a session that it has asked for. */
  readonly #granted = new Set<SessionId>()

  started(peer: PeerId, { recovered, options }: CoreInitial): void {
    const disk = `${recovered.lockId?.join()}`
    const embedded = this.#disks.get(disk) ?? new Set()
    this.#disks.set(disk, embedded)
    const keepsTimeout = options.keepSessionTimeout
    this.#processes.set(peer, { embedded, former: new Set(embedded), keepsTimeout, opening: new Map() })
  }

  stepped(peer: PeerId, { replica }: SteppedCore, input: Input, effects: readonly Effect[]): void {
    const { embedded, former, keepsTimeout, opening } = this.#processes.get(peer)!
    if (input.kind === 'clientAttached' && input.attachment.resume === undefined)
      opening.set(input.client, input.attachment.embedded)
    for (const effect of effects) {
      if (effect.kind === 'attached') {
        const isEmbedded = opening.get(effect.client)
        opening.delete(effect.client)
        this.#granted.add(effect.session)
        if (isEmbedded && !keepsTimeout) embedded.add(effect.session)
        // A resumed session and a local one need no txn, so they may come first.
        if (isEmbedded === undefined || !replica.sessions.has(effect.session)) continue
        const left = [...former].find(session => replica.sessions.has(session))
        if (left !== undefined)
          throw new Violation('S14', `peer ${peer} serves, and its former session ${left} is left`)
      } else if (effect.kind === 'send' && effect.message.kind === 'request') {
        const { session, cxid, request } = effect.message
        if (cxid === 0 && request.kind === 'closeSession' && this.#granted.has(session) && !former.has(session))
          throw new Violation('S14', `peer ${peer} ends session ${session}, which no former process of it has embedded`)
      }
    }
  }
}
