/**
 * The lock of a data directory: two locks in `lock/`, taken in this order and held together.
 * - `held`, by file-lock.ts.
 * - The lock of an empty LevelDB database, which keeps out earlier releases. On POSIX it belongs to the process, which
 *   loses it by closing any descriptor of the file LOCK: after a copy of the directory, or a second attempt to lock it.
 * The lock of log/ comes too late: LevelDB takes it as it reads the database, which table-check.ts must verify first.
 */
import { rm } from 'node:fs/promises'
import path from 'node:path'
import { type FileLock, lockFile } from '../../../platform/files/file-lock.ts'
import { inheritOwner, makeFolder, restoreOwnerLater } from '../../../platform/files/file-owner.ts'
import { levelCause } from '../leveldb/fail-stop.ts'
import { loadLevel } from '../leveldb/load-level.ts'
import type { Level } from '../leveldb/native-level.ts'

/** Relative to a data directory. */
export const HELD = path.join('lock', 'held')

/** Resolves with undefined while another owner has the lock. */
export async function lockDirectory(directory: string): Promise<FileLock | undefined> {
  // Fails before anything is made.
  loadLevel()
  const location = path.join(directory, 'lock')
  await makeFolder(location)
  const held = await lockFile(path.join(directory, HELD), true)
  if (held === undefined) return undefined
  const restoreOwner = restoreOwnerLater(directory)
  const release = () => restoreOwner().finally(() => held.release())
  try {
    const database = await openLock(location)
    // Another user must be able to take this lock after a kill.
    inheritOwner(location)
    return { release: () => database.close().finally(release) }
  } catch (error) {
    await release()
    if (isLocked(error)) return undefined
    throw error
  }
}

export function isLocked(error: unknown): boolean {
  return levelCause(error)?.code === 'LEVEL_LOCKED'
}

async function openLock(location: string): Promise<Level> {
  try {
    return await openEmpty(location)
  } catch (error) {
    if (isLocked(error)) throw error
    // A power cut or the disk may have damaged this database. It is empty, so recreate it. The file LOCK stays.
    await rm(path.join(location, 'CURRENT'), { force: true })
    return openEmpty(location)
  }
}

async function openEmpty(location: string): Promise<Level> {
  const database = new (loadLevel().Level)(location)
  await database.open({ createIfMissing: true, writeBufferSize: 64 * 1024, cacheSize: 0 })
  return database
}
