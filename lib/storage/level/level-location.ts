/**
 * A data directory before its store is opened: the lock, the identity and the metadata files.
 * - A new directory stays in its first start (data-directory.ts) until the peer has an id.
 * - Data are set aside into `rejoining/`, which becomes `before-rejoin/` at the end. After a crash, `take` continues.
 * - Data that are kept go through `superseded/` to `before-recovery-member/` in the same way.
 */

import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import type { PeerId } from '../../model/ids.ts'
import {
  hasEntry,
  move,
  removeFolder,
  renameEntry,
  syncDirectory,
  writeAtomically,
} from '../../platform/files/durable-file.ts'
import type { FileLock } from '../../platform/files/file-lock.ts'
import type { DataLocation, NoteName, Storage, StorageIdentity } from '../storage.ts'
import { claim, declareFirstStart, takeLock, unclaim } from './directory/data-directory.ts'
import { encodeIdentity, readIdentity } from './directory/identity.ts'
import { readNote, saveNote } from './directory/metadata-files.ts'
import { METADATA_FILES, ownDirectory } from './directory/own-directory.ts'
import { adoptRestored, RESTORED } from './directory/restored-data.ts'
import { deleteZnodeHistory } from './history/level-znode-history.ts'
import { LevelStorage, type LevelStorageOptions } from './level-storage.ts'
import { asStorageError } from './leveldb/fail-stop.ts'
import { unusedBackupName } from './offline/replacement.ts'

export const REJOINING = 'rejoining'
const BEFORE_REJOIN = 'before-rejoin'
export const SUPERSEDED = 'superseded'
const DATA = ['identity', 'mark', 'log', 'tree', 'damaged', ...METADATA_FILES]

type LevelLocationOptions = Omit<LevelStorageOptions, 'peer'> & { readonly opener: string }

export class LevelLocation implements DataLocation {
  readonly volatile = false
  readonly #options: LevelLocationOptions
  /** Set while this object has claimed the directory. */
  #location: string | undefined
  #lock: FileLock | undefined

  constructor(options: LevelLocationOptions) {
    this.#options = options
  }

  async take(): Promise<StorageIdentity | undefined> {
    const { dataDir, opener } = this.#options
    try {
      const { location } = await ownDirectory(dataDir, () => undefined)
      claim(location, opener)
      this.#location = location
      if (!(await hasEntry(location, 'identity'))) await declareFirstStart(location)
      this.#lock = await takeLock(location)
      if (await hasEntry(location, REJOINING)) await this.setAside()
      if (await hasEntry(location, SUPERSEDED)) await this.setAside(true)
      await adoptRestored(location)
      return (await hasEntry(location, 'identity')) ? await readIdentity(location) : undefined
    } catch (error) {
      await this.release()
      throw asStorageError(`opening ${dataDir}`, error)
    }
  }

  async release(): Promise<void> {
    const [location, lock] = [this.#location, this.#lock]
    this.#location = undefined
    this.#lock = undefined
    try {
      await lock?.release()
    } finally {
      if (location !== undefined) unclaim(location)
    }
  }

  async hasRestored(): Promise<boolean> {
    // Data of another ensemble, or unreadable ones, wait for the next start, which reports what is wrong.
    const identity = await readIdentity(path.join(this.#location!, RESTORED)).catch(() => undefined)
    return identity?.ensemble === this.#options.ensemble
  }

  readNote(name: NoteName): Promise<string | undefined> {
    return readNote(this.#options.dataDir, name)
  }

  saveNote(name: NoteName, text: string): Promise<void> {
    return saveNote(this.#options.dataDir, name, text)
  }

  async setAside(keep = false): Promise<void> {
    const location = this.#location!
    const moving = path.join(location, keep ? SUPERSEDED : REJOINING)
    try {
      const moved = path.join(location, keep ? await unusedBackupName(location, 'member') : BEFORE_REJOIN)
      await mkdir(moving, { recursive: true, mode: 0o700 })
      await declareFirstStart(location)
      for (const name of DATA) await move(location, name, moving)
      await deleteZnodeHistory(location)
      await removeFolder(moved)
      await renameEntry(moving, moved)
      await syncDirectory(location)
    } catch (error) {
      throw asStorageError(`setting the data of ${location} aside`, error)
    }
  }

  async renumber(peer: PeerId): Promise<void> {
    const location = this.#location!
    try {
      await writeAtomically(
        path.join(location, 'identity'),
        encodeIdentity({ ...(await readIdentity(location)), peer }),
      )
    } catch (error) {
      throw asStorageError(`giving the data of ${location} the id ${peer}`, error)
    }
  }

  storage(peer: PeerId, incarnation?: string): Storage {
    return new LevelStorage({ ...this.#options, peer, incarnation })
  }
}
