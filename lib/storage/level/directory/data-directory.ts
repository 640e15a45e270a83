/**
 * A peer's data directory: identity, watermark, owner, and the databases log/ and tree/. docs/internals/format.md
 * "Directory".
 * - Once the identity file exists, everything else has been created and synced. Anything missing then is damage (D8).
 * - Only an empty directory begins a first start. Writing the identity is its last step; until then it can restart.
 * - Only one process has the directory open (directory-lock.ts).
 * - After the first start, the files of a database are verified before LevelDB opens them.
 */

import path from 'node:path'
import { ZooKeeperError } from '../../../model/errors.ts'
import {
  hasEntry,
  removeFile,
  syncDirectory,
  writeAtomically,
  writeDurably,
} from '../../../platform/files/durable-file.ts'
import type { FileLock } from '../../../platform/files/file-lock.ts'
import type { StorageIdentity } from '../../storage.ts'
import { Database, damagedFiles, openDatabase, openFailure, requireLabel } from '../leveldb/database.ts'
import { asStorageError, levelCause } from '../leveldb/fail-stop.ts'
import { CHECKPOINT_KEY, groupKey } from '../leveldb/keys.ts'
import { blankOldBlocks, checkTables, rollBackTornEdit } from '../leveldb/table-check.ts'
import { decodeCheckpoint } from '../tree/checkpoint-record.ts'
import { isLocked, lockDirectory } from './directory-lock.ts'
import { describeOwner, inThisProcess, openOriginalOf, writeOwner } from './directory-owner.ts'
import { encodeIdentity, readIdentity } from './identity.ts'
import { FIRST_START } from './own-directory.ts'
import { adoptRestored } from './restored-data.ts'

/** The opener of each directory that this process has open or is opening. The file `owner` is written later. */
const openers = new Map<string, string>()

interface TakeOptions {
  readonly writeBufferBytes?: number | undefined
  /** Set for a peer that has joined an ensemble under this incarnation. */
  readonly incarnation?: string | undefined
}

export class DataDirectory {
  readonly location: string
  readonly log: Database
  /** Undefined during a first start, which `complete` ends. */
  readonly identity: StorageIdentity | undefined

  readonly #lock: FileLock
  readonly #writeBufferBytes: number | undefined

  private constructor(
    location: string,
    lock: FileLock,
    log: Database,
    identity: StorageIdentity | undefined,
    writeBufferBytes: number | undefined,
  ) {
    this.#lock = lock
    this.#writeBufferBytes = writeBufferBytes
    this.location = location
    this.log = log
    this.identity = identity
  }

  /**
   * @param location the canonical path, from own-directory.ts
   * @param opener identifies this caller in the error that a second one gets
   * Rejects with DATA_DIR_LOCKED, DATA_CORRUPT or DATA_TOO_NEW.
   */
  static async take(location: string, opener: string, options: TakeOptions = {}): Promise<DataDirectory> {
    claim(location, opener)
    try {
      return await DataDirectory.#take(location, opener, options)
    } catch (error) {
      unclaim(location)
      throw error
    }
  }

  static async #take(location: string, opener: string, options: TakeOptions): Promise<DataDirectory> {
    const { writeBufferBytes, incarnation } = options
    if (!(await hasEntry(location, 'identity'))) await declareFirstStart(location)
    const lock = await takeLock(location)
    try {
      await requireNoCopy(location)
      await writeOwner(location, opener)
      await adoptRestored(location, incarnation === undefined)
      // Read it with the lock held: another process may have completed its first start in the meantime.
      const identity = (await hasEntry(location, 'identity')) ? await readIdentity(location) : undefined
      if (identity !== undefined) await requireIntactFiles(location, identity)
      const log = await openLog(location, identity === undefined, writeBufferBytes)
      return new DataDirectory(location, lock, log, identity, writeBufferBytes)
    } catch (error) {
      await lock.release()
      throw error
    }
  }

  file(name: 'mark' | 'tree'): string {
    return path.join(this.location, name)
  }

  async openTree(): Promise<Database> {
    try {
      return await openOrRecreate(this.location, 'tree', this.identity === undefined, this.#writeBufferBytes)
    } catch (error) {
      throw openFailure(this.file('tree'), error)
    }
  }

  /** The last step of the first start. */
  async complete(identity: StorageIdentity): Promise<void> {
    await syncDirectory(this.location)
    await writeAtomically(path.join(this.location, 'identity'), encodeIdentity(identity))
  }

  /** Removes the first-start marker, once the identity exists. */
  async settle(): Promise<void> {
    if (await hasEntry(this.location, FIRST_START)) await removeFile(path.join(this.location, FIRST_START))
  }

  /** @param isReplaced the directory at this path is another one by now, and so is its owner */
  async release(isReplaced = false): Promise<void> {
    try {
      if (!isReplaced) await removeFile(path.join(this.location, 'owner'))
    } finally {
      await this.log
        .close()
        .finally(() => this.#lock.release())
        .finally(() => unclaim(this.location))
    }
  }
}

/** Call it before locking. Throws DATA_DIR_LOCKED, naming the opener, if this process has the directory open. */
export function claim(location: string, opener: string): void {
  const other = openers.get(location)
  if (other !== undefined) throw locked(location, inThisProcess(other))
  openers.set(location, opener)
}

export function unclaim(location: string): void {
  openers.delete(location)
}

export async function declareFirstStart(location: string): Promise<void> {
  if (await hasEntry(location, FIRST_START)) return
  await writeDurably(path.join(location, FIRST_START), Buffer.alloc(0))
  await syncDirectory(location)
}

/** Rejects with DATA_DIR_LOCKED, which names the owner. */
export async function takeLock(location: string): Promise<FileLock> {
  const lock = await lockDirectory(location).catch(error => {
    throw asStorageError(`cannot lock ${location}`, error)
  })
  if (lock === undefined) throw await lockedByOther(location)
  return lock
}

async function requireNoCopy(location: string): Promise<void> {
  const original = await openOriginalOf(location)
  if (original === undefined) return
  throw new ZooKeeperError(
    'DATA_DIR_LOCKED',
    `${location} was copied while a peer had the original open (${original}). Beside the original it would lose ` +
      `acknowledged writes. If that peer has been stopped for good, remove ${path.join(location, 'owner')} and start again.`,
  )
}

async function requireIntactFiles(location: string, { incarnation }: StorageIdentity): Promise<void> {
  const [log, tree] = ['log', 'tree'].map(name => path.join(location, name)) as [string, string]
  for (const database of [log, tree]) await rollBackTornEdit(database)
  const [inLog, inTree] = await Promise.all([checkTables(log), checkTables(tree)])
  const damaged = [...inLog, ...inTree]
  if (damaged.length === 0) return
  if (inTree.length > 0) throw damagedFiles(damaged)
  const upTo = await checkpointKeyIn(tree, incarnation).catch(() => undefined)
  // An unreadable checkpoint is not reported here: the damage of log/ comes first.
  if (upTo === undefined || !(await blankOldBlocks(inLog, upTo))) throw damagedFiles(damaged)
}

/** The log's key for the zxid of the checkpoint. */
async function checkpointKeyIn(tree: string, incarnation: string): Promise<Buffer> {
  const database = await openDatabase(tree, false)
  try {
    await requireLabel(database, incarnation, 'tree')
    const { generation, zxid } = decodeCheckpoint(await database.get(CHECKPOINT_KEY), 'the checkpoint record')
    return groupKey(generation, zxid)
  } finally {
    await database.close()
  }
}

async function openLog(location: string, create: boolean, writeBufferBytes: number | undefined): Promise<Database> {
  try {
    return await openOrRecreate(location, 'log', create, writeBufferBytes)
  } catch (error) {
    // If lock/ is missing, offline-directory.ts does not create it, and holds only the locks of log/ and tree/.
    if (isLocked(error)) throw await lockedByOther(location, error)
    throw openFailure(path.join(location, 'log'), error)
  }
}

export async function lockedByOther(location: string, cause?: unknown): Promise<ZooKeeperError> {
  return locked(location, await describeOwner(location), cause)
}

function locked(location: string, owner: string, cause?: unknown): ZooKeeperError {
  return new ZooKeeperError('DATA_DIR_LOCKED', `${location} is open already ${owner}`, { cause })
}

/**
 * Opens a database. LevelDB does not sync the first MANIFEST, so a power cut during the first start may leave one that
 * LevelDB refuses. The database is then recreated.
 */
async function openOrRecreate(
  directory: string,
  name: 'log' | 'tree',
  create: boolean,
  writeBufferBytes: number | undefined,
): Promise<Database> {
  const location = path.join(directory, name)
  // The log is bounded and seldom read. Compressing it takes almost half of the CPU time of storing 1 KiB.
  const options = { writeBufferSize: writeBufferBytes, compression: name === 'tree' }
  try {
    return await openDatabase(location, create, options)
  } catch (error) {
    const begun = create && levelCause(error)?.code === 'LEVEL_CORRUPTION' && !(await hasEntry(directory, 'identity'))
    if (!begun) throw error
    await Database.destroy(location)
    return openDatabase(location, create, options)
  }
}
