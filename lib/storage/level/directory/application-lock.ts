/**
 * The lock on `lock/application`, which the application's thread holds while its peer runs in another thread.
 * That thread can die, and free the directory, while the application is blocked and relies on its sessions. This lock
 * tells the next peer on the directory to leave those sessions alone (S14). It keeps no peer out.
 */
import path from 'node:path'
import { hasEntry } from '../../../platform/files/durable-file.ts'
import { type FileLock, lockFile } from '../../../platform/files/file-lock.ts'
import { inheritOwner } from '../../../platform/files/file-owner.ts'
import { asStorageError } from '../leveldb/fail-stop.ts'
import { locateData } from './own-directory.ts'

const FILE = 'application'

/**
 * Call it when the peer has opened, before it has a client. Rejects with STORAGE_FAILED.
 * Resolves with undefined while an earlier application has the lock. The peer then has no lock id, and needs no lock.
 */
export async function lockForApplication(dataDir: string): Promise<FileLock | undefined> {
  try {
    const file = path.join(await locateData(dataDir), 'lock', FILE)
    const lock = await lockFile(file, true)
    inheritOwner(file)
    return lock
  } catch (error) {
    throw asStorageError(`cannot lock ${dataDir}`, error)
  }
}

/** Whether an application has outlived the thread of its peer. The caller must hold the lock of the directory. */
export async function hasApplication(location: string): Promise<boolean> {
  const locks = path.join(location, 'lock')
  if (!(await hasEntry(locks, FILE))) return false
  const lock = await lockFile(path.join(locks, FILE), false)
  await lock?.release()
  return lock === undefined
}
