/** The class behind `instanceof Peer`. Importing the package loads this file, but not the code of a peer. */
import { knownClass } from '../platform/known-class.ts'

/** The members of `OpenedPeer`, except for the instance field `view`. peer.ts checks this list at compile time. */
export const peerMembers = {
  id: 'getter',
  clientPort: 'getter',
  secureClientPort: 'getter',
  replaceCertificates: 'method',
  adminServer: 'getter',
  client: 'method',
  backup: 'method',
  status: 'getter',
  status$: 'getter',
  leader$: 'getter',
  members$: 'getter',
  memberList: 'getter',
  memberList$: 'getter',
  reconfigure: 'method',
  serving: 'method',
  health: 'method',
  metrics: 'method',
  leave: 'method',
  close: 'method',
  [Symbol.asyncDispose]: 'method',
} as const

/**
 * The key under which the promise of `Peer.open` has the `HealthCause` for which it waits, for `healthHandler`.
 * It is a registered symbol, so another copy of this package finds it too.
 */
export const WAITS_FOR = Symbol.for('vivarium.waitsFor')

export const PeerClass = knownClass('Peer', peerMembers)
