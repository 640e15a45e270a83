/**
 * Opens a simulated disk and starts a core from it, like host/open-peer.ts and host/log/recovery.ts.
 * - Damaged data is set aside if other voters have it.
 * - An error that would stop a peer from starting is thrown.
 */

import type { Now } from '../../../lib/core/input.ts'
import { PeerCore, type PeerInitial } from '../../../lib/core/peer.ts'
import { Access } from '../../../lib/core/tree/access.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { standardSchemes } from '../../../lib/platform/auth/authenticator.ts'
import type { SimulatedDisk } from './disk/simulated-disk.ts'

const access = new Access(standardSchemes())

type Recovered = PeerInitial['recovered']

export function beginCore(
  initial: Omit<PeerInitial, 'recovered' | 'access'>,
  disk: SimulatedDisk,
  now: Now,
  voters: readonly PeerId[],
): { readonly core: PeerCore; readonly recovered: Recovered } {
  const others = voters.some(id => id !== initial.peer)
  const repair = (error: unknown): Recovered => {
    if (!hasCode(error, 'DATA_CORRUPT') || !others) throw error
    return disk.beginRepair(error)
  }
  const begin = (recovered: Recovered) => ({ core: new PeerCore({ access, recovered, ...initial }, now), recovered })
  const recovered = attempt(() => disk.open(), repair)
  // Building the replica is the only way to see that the tree is incomplete.
  return attempt(
    () => begin(recovered),
    error => begin(repair(error)),
  )
}

function attempt<T>(work: () => T, otherwise: (error: unknown) => T): T {
  try {
    return work()
  } catch (error) {
    return otherwise(error)
  }
}
