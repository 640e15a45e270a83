/** The host's interface to the core: inputs go in, effects come out, and the rest is read-only. */
import type { Effect } from '../core/effect.ts'
import type { Input, Now } from '../core/input.ts'
import type { PeerCore } from '../core/peer.ts'

type Getters = 'status' | 'commitPoint' | 'replica' | 'log' | 'counts' | 'leadership' | 'marks'

export interface SteppedCore extends Pick<PeerCore, Getters | 'liveness' | 'heldUntil' | 'lookUp' | 'watched'> {
  step(input: Input, now: Now): readonly Effect[]
  /** For the admin page. A core of the simulation has none. */
  readonly attached?: PeerCore['attached']
  /** For the store. */
  readonly keepHistory?: PeerCore['keepHistory']
  readonly acked?: PeerCore['acked']
  readonly applyForExit?: PeerCore['applyForExit']
  readonly suspects?: PeerCore['suspects']
  readonly tieBreakClaim?: PeerCore['tieBreakClaim']
}
