/**
 * C16 and S12 for applications in the process of a peer: the peer gives up their sessions before the leader ends them,
 * even if its machine has slept.
 */
import { leaseMs } from '../../../../lib/model/tree/session-record.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain } from './chain.ts'
import type { SessionHistory } from './session-history.ts'

/** When the owner had to know that its session has ended. Undefined while the session lives. */
function givenUpAt({ id, timeoutMs }: SessionHistory, chain: Chain, drift: number): number | undefined {
  const closed = chain.closedSessions.get(id)
  if (closed === undefined) return undefined
  // The owner's clock may be as slow as the leader's is fast. Leases allow for a difference of 1 %.
  return chain.at(closed)!.atMs + Math.max(0, leaseMs(timeoutMs) / (1 - drift) - timeoutMs / (1 + drift))
}

/** @param sinceMs when the application last relied on its session */
export function mayBelieve(session: SessionHistory, sinceMs: number, chain: Chain, drift: number, does: string): void {
  const until = givenUpAt(session, chain, drift)
  if (until !== undefined && sinceMs > until)
    throw new Violation('C16', `${session.name} ${does} ${Math.ceil(sinceMs - until)} ms after its session had ended`)
}

/** `heldUntil` is in the future at `nowMs`, by the application's own clock. It takes no time to learn that. */
export function mayHold(session: SessionHistory, nowMs: number, chain: Chain, drift: number): void {
  // A restore waits only for leases, and each lease has an ephemeral znode.
  if (chain.endedWithoutEphemerals.has(session.id)) return
  const until = givenUpAt(session, chain, drift)
  if (until !== undefined && nowMs > until)
    throw new Violation('S12', `${session.name} is held ${Math.ceil(nowMs - until)} ms after its end`)
}
