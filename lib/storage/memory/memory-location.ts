/** The data location of a `:memory:` peer. It is always empty, and discards metadata: no later process reads it. */
import type { DataLocation } from '../storage.js'
import { MemoryStorage, type MemoryStorageOptions } from './memory-storage.js'

export function memoryLocation(options: Omit<MemoryStorageOptions, 'peer'>): DataLocation {
  const nothing = async () => undefined
  return {
    volatile: true,
    take: nothing,
    release: nothing,
    readNote: nothing,
    saveNote: nothing,
    setAside: nothing,
    renumber: nothing,
    storage: (peer, incarnation) => new MemoryStorage({ ...options, peer, ...(incarnation && { incarnation }) }),
  }
}
