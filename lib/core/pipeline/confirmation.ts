/**
 * After this process stood still, other peers may have elected a leader unnoticed. So this peer asks its leader, which
 * may be itself, and serves nothing as current until it has the answer (C20).
 * - The leader answers a question about a session once a quorum has confirmed it (leader-requests.ts). The session of
 *   this question does not exist. So peers of every version answer it, and nothing else comes of it.
 * - What the leader had committed by then arrives before the answer. It is applied first.
 * Read by attachments.ts.
 */
import type { SessionId } from '../../model/ids.js'
import type { Revalidated } from '../../model/messages/messages.js'
import { isAtMost, type Zxid } from '../../model/zxid.js'
import type { Now } from '../input.js'
import type { ProtocolOptions } from '../protocol-options.js'
import type { Submission } from './submission.js'

const PASSWORD = new Uint8Array(16)

/** Garbage collection and late timers are no stalls. */
const STALL_MS_MIN = 100

/**
 * How long a process stands still before its peer asks: half the time between two heartbeats, and at least 100 ms.
 * Others can elect a leader as soon as links end. A leader that runs notices that within a tick, so a shorter stall
 * makes no read much older.
 */
export function stallMsMin({ tickMs }: Pick<ProtocolOptions, 'tickMs'>): number {
  return Math.max(STALL_MS_MIN, tickMs / 4)
}

export class Confirmation {
  /** The process stood still, and the leader was not asked since. */
  #due = false
  #questions = 0
  /** The last question is not answered yet. */
  #asked = false
  /** The leader has answered. This peer applies up to here, and then it is current. */
  #until: Zxid | undefined

  /** True while this peer may be outdated without knowing it. */
  get open(): boolean {
    return this.#due || this.#asked || this.#until !== undefined
  }

  stalled(): void {
    this.#due = true
    this.#asked = false
    this.#until = undefined
  }

  ask(leader: Submission | undefined, now: Now): void {
    if (!this.#due || leader === undefined) return
    this.#due = false
    this.#asked = true
    this.#questions += 1
    // A leader that is a quorum by itself answers at once.
    leader.revalidate({ kind: 'revalidate', session: sessionOf(this.#questions), password: PASSWORD }, now)
  }

  /** False if this is the answer to a client's question. An answer to an earlier question says nothing. */
  answered({ session }: Revalidated, committed: Zxid): boolean {
    if (!isOfNoPeer(session)) return false
    if (!this.#asked || session !== sessionOf(this.#questions)) return true
    this.#asked = false
    this.#until = committed
    return true
  }

  /** True if this peer has become current with what it has applied. */
  ends(applied: Zxid): boolean {
    if (this.#until === undefined || !isAtMost(this.#until, applied)) return false
    this.#until = undefined
    return true
  }

  /** There is no leader. The next one tells this peer everything anew. */
  alone(): void {
    this.#due = false
    this.#asked = false
    this.#until = undefined
  }
}

/** Session ids begin with a peer id, which is never 0. So no session has one of these. */
const NO_PEER = '00'

/** A client's question about such an id must not reach the leader: its answer would be taken for a confirmation. */
export function isOfNoPeer(session: SessionId): boolean {
  return session.startsWith(NO_PEER)
}

function sessionOf(question: number): SessionId {
  return (NO_PEER + question.toString(16).padStart(14, '0')) as SessionId
}
