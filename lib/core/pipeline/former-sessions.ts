/**
 * Ends the sessions that embedded clients had at an earlier peer on this data directory (S14).
 * - The password of an embedded session ends with the id of the directory's lock, so the replicated table names them.
 * - A peer gets that id only when the clients of all earlier holders of the lock have ended (`Recovered.lockId`).
 * - They are closed before this peer grants a new session, so no client of it finds their ephemerals.
 */

import type { SessionId } from '../../model/ids.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { SessionRecord } from '../../model/tree/session-record.ts'
import type { Now } from '../input.ts'
import { lockIdIn } from '../session/session-password.ts'
import { type SessionTable, samePassword } from '../session/session-table.ts'
import type { Submission } from './forward.ts'

export class FormerSessions {
  readonly #lockId: Uint8Array | undefined
  /** Undefined until this peer has its first leader. Later, its own sessions have the lock id too. */
  #former: Set<SessionId> | undefined

  constructor(lockId: Uint8Array | undefined) {
    this.#lockId = lockId
  }

  /** Called for each new leader, because the previous one may have lost the requests. */
  close(leader: Submission, sessions: SessionTable, unapplied: readonly Proposal[], now: Now): void {
    if (this.#lockId === undefined || this.#former?.size === 0) return
    const opening = unapplied.flatMap(({ txn }) => (txn.kind === 'createSession' ? [txn] : []))
    const former = [...sessions.all(), ...opening].filter(record => this.isFormer(record))
    this.#former = new Set(former.map(({ session }) => session))
    // With cxid 0, every release treats the txn as an expiry.
    for (const { session } of former)
      leader.submit({ kind: 'request', session, cxid: 0, identities: [], request: { kind: 'closeSession' } }, now)
  }

  get isClosing(): boolean {
    return (this.#former?.size ?? 0) > 0
  }

  /** The session has ended, or the leader has refused to end it. True if it was the last former one. */
  forget(session: SessionId): boolean {
    return this.#former?.delete(session) === true && this.#former.size === 0
  }

  isFormer({ session, password }: SessionRecord): boolean {
    return this.#former?.has(session) ?? samePassword(lockIdIn(password), this.#lockId!)
  }
}
