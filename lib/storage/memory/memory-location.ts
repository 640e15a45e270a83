/** The data location of a `:memory:` peer. It is empty at first, and discards metadata: no later process reads it. */
import type { PeerId } from '../../model/ids.ts'
import type { DataLocation, WatchedStorage } from '../storage.ts'
import { MemoryStorage, type MemoryStorageOptions } from './memory-storage.ts'

/** @param watched for a peer that must refuse writes when a directory outside its storage is gone */
export function memoryLocation(
  options: Omit<MemoryStorageOptions, 'peer'>,
  watched?: Pick<WatchedStorage, 'findMissing'>,
): DataLocation {
  const nothing = async () => undefined
  /** A tree that is restored before the peer opens must still be there then. */
  let last: { readonly peer: PeerId; readonly storage: MemoryStorage } | undefined
  return {
    volatile: true,
    take: nothing,
    release: nothing,
    readNote: nothing,
    saveNote: nothing,
    async setAside() {
      last = undefined
    },
    renumber: nothing,
    storage(peer, incarnation) {
      if (last?.peer !== peer)
        last = { peer, storage: new MemoryStorage({ ...options, peer, ...(incarnation && { incarnation }) }) }
      return Object.assign(last.storage, watched)
    },
  }
}
