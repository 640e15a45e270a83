/**
 * Locks a stopped peer's directory so that `fsck` can examine it and `recover` can replace its contents.
 * - Nothing in the directory is written, except a missing lock with `toChange`.
 * - LevelDB writes when it opens, so it opens copies in a private folder. That folder is removed even at an early exit.
 * - Hard links would be unsafe: with a cut MANIFEST, LevelDB truncated tables to reuse their numbers (28 of 35 opens).
 * - It takes the same locks as a peer (directory-lock.ts). `lockOf` takes LevelDB's own.
 */

import { rmSync } from 'node:fs'
import { access, appendFile, constants, copyFile, mkdir, mkdtemp, readdir, readFile, symlink } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../../model/errors.ts'
import { removeFolder, unlessMissing } from '../../../platform/files/durable-file.ts'
import { type FileLock, lockFile } from '../../../platform/files/file-lock.ts'
import { restoreOwnerLater } from '../../../platform/files/file-owner.ts'
import { claim, lockedByOther, unclaim } from '../directory/data-directory.ts'
import { HELD, isLocked } from '../directory/directory-lock.ts'
import { locateData, namesIn } from '../directory/own-directory.ts'
import { openDatabase } from '../leveldb/database.ts'
import { asStorageError } from '../leveldb/fail-stop.ts'
import { rollBackTornEdit } from '../leveldb/table-check.ts'

/** Folders with a file LOCK: a peer's lock, and the databases that a peer of an earlier release may have open. */
const LOCKED = ['lock', 'log', 'tree']

export class OfflineDirectory {
  readonly location: string
  readonly #scratch: string
  readonly #locks: readonly FileLock[]
  readonly #removeScratch: () => void
  #copies = 0

  private constructor(location: string, scratch: string, locks: readonly FileLock[], removeScratch: () => void) {
    this.location = location
    this.#scratch = scratch
    this.#locks = locks
    this.#removeScratch = removeScratch
  }

  /**
   * @param opener named in the error that a peer of this process gets if it opens the directory meanwhile
   * @param scratch folder for the copies; needs room for log and tree
   * @param toChange the caller will change the directory, so a missing lock is created. Nothing else is written here.
   * Rejects with DATA_DIR_LOCKED or STORAGE_FAILED.
   */
  static async take(dataDir: string, opener: string, scratch: string, toChange = false): Promise<OfflineDirectory> {
    const location = await locateData(dataDir)
    claim(location, opener)
    const scratchFolder = await mkdtemp(path.join(scratch, 'vivarium-')).catch(error => {
      unclaim(location)
      throw noScratch('a temporary folder', scratch, error)
    })
    const removeScratch = () => rmSync(scratchFolder, { recursive: true, force: true })
    process.once('exit', removeScratch)
    const locks: FileLock[] = []
    const directory = new OfflineDirectory(location, scratchFolder, locks, removeScratch)
    try {
      if (toChange) {
        locks.push({ release: restoreOwnerLater(location) })
        await mkdir(path.join(location, 'lock'), { mode: 0o700, recursive: true })
        await appendFile(path.join(location, 'lock', 'LOCK'), '')
      }
      const held = path.join(location, HELD)
      if (toChange || (await isLockable(held))) locks.push(await requireLock(location, held, toChange))
      for (const name of LOCKED) {
        const lock = await lockOf(location, name, path.join(scratchFolder, `lock ${locks.length}`))
        // Windows does not move a folder with an open file. The lock of lock/ keeps peers out from here on.
        if (toChange && name !== 'lock' && process.platform === 'win32') await lock?.release()
        else if (lock !== undefined) locks.push(lock)
      }
      return directory
    } catch (error) {
      await directory.release()
      if (isLocked(error)) throw await lockedByOther(location, error)
      throw asStorageError(`locking ${location}`, error)
    }
  }

  /** The contents of a file in the directory. Undefined if there is none. */
  read(...names: string[]): Promise<Buffer | undefined> {
    return readFile(path.join(this.location, ...names)).catch(unlessMissing)
  }

  /** Names in the directory, or in a folder of it. Empty if that does not exist. */
  async list(...names: string[]): Promise<readonly string[]> {
    return (await namesIn(path.join(this.location, ...names))).sort()
  }

  /**
   * Makes a new copy of a database in the directory: opening an earlier copy may have changed it.
   * Rolls back a torn edit of the MANIFEST, as a start does.
   */
  async copyOf(...names: string[]): Promise<{ readonly copy: string; readonly tornEdit: boolean }> {
    const source = path.join(this.location, ...names)
    const copy = path.join(this.#scratch, `copy ${++this.#copies}`)
    await mkdir(copy)
    try {
      // A start that LevelDB could not finish has left a folder (write-ahead-backup.ts).
      for (const entry of await readdir(source, { recursive: true, withFileTypes: true })) {
        if (!entry.isFile() || entry.name === 'LOCK') continue
        const folder = path.join(copy, path.relative(source, entry.parentPath))
        await mkdir(folder, { recursive: true })
        // Shares the blocks where the file system supports it.
        await copyFile(
          path.join(entry.parentPath, entry.name),
          path.join(folder, entry.name),
          constants.COPYFILE_FICLONE,
        )
      }
      return { copy, tornEdit: await rollBackTornEdit(copy) }
    } catch (error) {
      throw noScratch(`a private copy of ${source}`, path.dirname(this.#scratch), error)
    }
  }

  async discard(copy: string): Promise<void> {
    await removeFolder(copy)
  }

  async release(): Promise<void> {
    try {
      for (const lock of this.#locks.toReversed()) await lock.release()
    } finally {
      process.off('exit', this.#removeScratch)
      this.#removeScratch()
      unclaim(this.location)
    }
  }
}

function noScratch(what: string, scratch: string, cause: unknown): ZooKeeperError {
  const variable = process.platform === 'win32' ? 'TEMP' : 'TMPDIR'
  const why = `making ${what} in ${scratch} (${variable} names another place): ${(cause as Error).message}`
  return new ZooKeeperError('STORAGE_FAILED', why, { cause })
}

/**
 * Takes LevelDB's lock on a file LOCK, by an empty database whose LOCK is a symbolic link to that file.
 * On Windows a symbolic link takes a privilege, and LevelDB's lock is the same as that of file-lock.ts.
 * Undefined if there is nothing to lock.
 */
async function lockOf(location: string, database: string, scratchFolder: string): Promise<FileLock | undefined> {
  const file = path.join(location, database, 'LOCK')
  if (!(await isLockable(file))) return undefined
  if (process.platform === 'win32') return requireLock(location, file, false)
  await mkdir(scratchFolder)
  await symlink(file, path.join(scratchFolder, 'LOCK'))
  const lock = await openDatabase(scratchFolder, true)
  return { release: () => lock.close() }
}

async function requireLock(location: string, file: string, create: boolean): Promise<FileLock> {
  const lock = await lockFile(file, create)
  if (lock === undefined) throw await lockedByOther(location)
  return lock
}

/** False if the file does not exist, or on a read-only file system, which no peer can use. */
async function isLockable(file: string): Promise<boolean> {
  try {
    await access(file, constants.W_OK)
    return true
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EROFS'].includes((error as NodeJS.ErrnoException).code ?? '')) return false
    throw error
  }
}
