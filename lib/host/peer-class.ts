/** The class behind `instanceof Peer`. It lets the package be imported without the code of a peer (lib/peer.ts). */
import { knownClass, type MemberKind } from '../platform/known-class.js'
import type { OpenedPeer } from './peer.js'

/** `view` is a field of each peer. */
const members: Readonly<Record<Exclude<keyof OpenedPeer, 'view'>, MemberKind>> = {
  id: 'getter',
  clientPort: 'getter',
  secureClientPort: 'getter',
  replaceCertificates: 'method',
  adminServer: 'getter',
  client: 'method',
  backup: 'method',
  confirmUpgrade: 'method',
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
}

export const PeerClass = knownClass('Peer', members)
