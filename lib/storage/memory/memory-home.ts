/** The data location of a `:memory:` peer. It is always empty, and discards metadata: no later process reads it. */
import type { Home } from '../home.js'
import { MemoryStorage, type MemoryStorageOptions } from './memory-storage.js'

export function memoryHome(options: Omit<MemoryStorageOptions, 'peer'>): Home {
  const nothing = async () => undefined
  return {
    volatile: true,
    take: nothing,
    release: nothing,
    readNote: nothing,
    saveNote: nothing,
    setAside: nothing,
    storage: (peer, incarnation) => new MemoryStorage({ ...options, peer, ...(incarnation && { incarnation }) }),
  }
}
