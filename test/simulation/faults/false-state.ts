/**
 * Makes the state in a peer's memory differ from its log, in a way that no client sees.
 * It alternates between these two from one start of the peer to the next, because they have separate digests (Z31):
 * - a session that no client has opened
 * - a system znode with other data
 */
import type { Replica } from '../../../lib/core/replica.ts'
import type { SessionId } from '../../../lib/model/ids.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'

const FALSE = 'fa15e000'

export function makeFalse({ tree, sessions }: Replica, { id, life }: SimulatedPeer): void {
  const session = `${FALSE}${(life * 256 + id).toString(16).padStart(8, '0')}` as SessionId
  if (life % 2 === 1) tree.replaceInPlace('/zookeeper/quota', session)
  else sessions.add({ session, timeoutMs: 4000, password: new Uint8Array(16) })
}

export function isFalseSession(session: SessionId): boolean {
  return session.startsWith(FALSE)
}
