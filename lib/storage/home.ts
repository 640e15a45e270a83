/**
 * The port to the place of a peer's data, before the peer has an id and can open a store there.
 * Implemented by storage/level/level-home.ts, storage/memory/memory-home.ts and testing/virtual/virtual-disk.ts.
 */
import type { PeerId } from '../model/ids.js'
import type { NoteName, Storage, StorageIdentity } from './storage.js'

export interface Home {
  /** The data end with the process. */
  readonly volatile: boolean
  /** Keeps other processes out until `release`. Resolves with the identity of the data, if there are any. */
  take(): Promise<StorageIdentity | undefined>
  /** Idempotent. */
  release(): Promise<void>
  readNote(name: NoteName): Promise<string | undefined>
  saveNote(name: NoteName, text: string): Promise<void>
  /** Moves data and notes out of the way. The place is like a new one afterwards. */
  setAside(): Promise<void>
  /** A store to open after `release`. In a new place it gets this incarnation, or else a random one. */
  storage(peer: PeerId, incarnation?: string): Storage
}
