/** States of joining peers for tests. */

import type { Found } from '../../../../lib/fleet/join/peer-query.ts'
import type { JoiningPeerState, PeerDescription } from '../../../../lib/host/contracts/join-messages.ts'

const waits = { code: 'joining', message: 'no peer has answered yet', next: 'Wait' }

export function joiningPeer(number: number, own: Partial<PeerDescription> = {}): Found<JoiningPeerState> {
  const at = `memory://${number}`
  const self = { incarnation: String(number).padStart(32, '0'), address: at, ...own }
  return { kind: 'joining', at, self, volatile: false, expect: 3, knows: [], acceptor: {}, waits }
}
