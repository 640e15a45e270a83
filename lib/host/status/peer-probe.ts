/**
 * Lets a learner whose leader is silent find out whether the other members can still be reached.
 *
 * - To ask and to answer, a learner sends its last notification again. A repeat tells the other core nothing new.
 * - Nothing is sent while the leader is heard. TCP probes only an idle connection, and so finds a dead machine.
 * - Only `health()` depends on the answers. Members below protocol 5 do not answer, and are not asked.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import type { Link } from '../links/link.js'

const ANSWERS_SINCE_PROTOCOL = 5
/** An answer looks like a question. A peer that has just sent either does not answer, so the exchange ends. */
const ECHO_MS = 2000

export interface RollCall {
  readonly status: Pick<PeerStatus, 'role' | 'phase' | 'leader'>
  readonly links: readonly Link[]
  readonly now: number
  /** The time between two calls. */
  readonly lookMs: number
  /** After this silence of the leader, the others are asked. */
  readonly askAfterMs: number
}

export function callRoll({ status: { role, phase, leader }, links, now, lookMs, askAfterMs }: RollCall): void {
  if (role === 'leading' || phase !== 'broadcast') return
  const missesLeader = links.some(link => link.peer === leader && link.silentMs(now) >= askAfterMs)
  for (const link of links) {
    if (link.peer === leader || link.protocolHighest < ANSWERS_SINCE_PROTOCOL) continue
    const silentMs = link.silentMs(now)
    if (missesLeader && (link.owesAnswer || silentMs >= askAfterMs)) link.ask(now)
    else if (link.hasAnswered && silentMs < lookMs && now - link.repeatedAt > ECHO_MS) link.repeatNotification(now)
  }
}
