/** Access to a peer's data directory, or its substitute, before the peer has an id and can open a store there. */
import type { PeerId } from '../model/ids.js'
import type { NoteName, Storage, StorageIdentity } from './storage.js'

export interface DataLocation {
  /** True if the data are lost when the process ends. */
  readonly volatile: boolean
  /** Locks out other processes until `release`. Resolves with the identity of the data, if there are any. */
  take(): Promise<StorageIdentity | undefined>
  /** Idempotent. */
  release(): Promise<void>
  readNote(name: NoteName): Promise<string | undefined>
  saveNote(name: NoteName, text: string): Promise<void>
  /** Moves data and metadata files out of the way, which leaves an empty location. */
  setAside(): Promise<void>
  /** A store to open after `release`. In an empty location it gets this incarnation, or else a random one. */
  storage(peer: PeerId, incarnation?: string): Storage
}
