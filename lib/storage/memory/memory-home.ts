/** The place of a peer with `:memory:`. It is always new, and no later process reads its notes. */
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
