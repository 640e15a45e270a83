/** The host's interface to the core: inputs go in, effects come out, and the rest is read-only. */
import type { Effect } from '../core/effect.js'
import type { Input, Now } from '../core/input.js'
import type { PeerCore } from '../core/peer.js'

type Reads = 'status' | 'replica' | 'log' | 'counts' | 'leadership' | 'heldUntil' | 'lookUp' | 'watched' | 'marks'

export interface SteppedCore extends Pick<PeerCore, Reads> {
  step(input: Input, now: Now): readonly Effect[]
  /** For the admin page. A core of the simulation has none. */
  readonly attached?: PeerCore['attached']
  /** For `health()`. A scripted core has none. */
  readonly caughtUpMembers?: PeerCore['caughtUpMembers']
}
