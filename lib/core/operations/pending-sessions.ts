/**
 * The live sessions in the leader's pending state: the replicated table, plus the createSession and closeSession txns
 * that are proposed but not applied. Once a closeSession is prepared, later requests of that session fail (S4).
 */
import type { SessionId } from '../../model/ids.ts'
import { isAtMost, type Zxid } from '../../model/zxid.ts'
import type { SessionTable } from '../session/session-table.ts'

interface Pending {
  readonly live: boolean
  readonly zxid: Zxid
}

export class PendingSessions {
  readonly #table: SessionTable
  /** In order of the last change, so the committed entries come first. */
  readonly #pending = new Map<SessionId, Pending>()

  constructor(table: SessionTable) {
    this.#table = table
  }

  isLive(session: SessionId): boolean {
    return this.#pending.get(session)?.live ?? this.#table.has(session)
  }

  /** Whether writes of this session are accepted. A local session is validated by its own peer. */
  acceptsWritesOf({ session, local }: { readonly session: SessionId; readonly local?: boolean | undefined }): boolean {
    return local === true || this.isLive(session)
  }

  opened(session: SessionId, zxid: Zxid): void {
    this.#set(session, { live: true, zxid })
  }

  closed(session: SessionId, zxid: Zxid): void {
    this.#set(session, { live: false, zxid })
  }

  committed(zxid: Zxid): void {
    for (const [session, pending] of this.#pending) {
      if (!isAtMost(pending.zxid, zxid)) return
      this.#pending.delete(session)
    }
  }

  get size(): number {
    return this.#pending.size
  }

  #set(session: SessionId, pending: Pending): void {
    this.#pending.delete(session)
    this.#pending.set(session, pending)
  }
}
