/**
 * The folder `damaged/` keeps a member's damaged log and tree until the member has resynced from the ensemble.
 * - While `damaged/` exists, the member is under repair, whatever else its directory holds.
 * - The first damaged log and tree stay there untouched, as they may be the only copy.
 * - `damaged/ready` records that a new log and tree have replaced them.
 * - A crash can interrupt the move at any point. The next start repeats it.
 * - One rename ends the repair, so no crash makes the member look repaired too early.
 * docs/internals/format.md "Damaged data".
 */

import { mkdir, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import {
  hasEntry,
  removeFile,
  removeFolder,
  renameEntry,
  syncDirectory,
  writeAtomically,
} from '../../../platform/files/durable-file.ts'

const DAMAGED = 'damaged'
/** The name of `damaged/` between the end of the repair and its deletion. */
const DISCARDED = 'discarded'

interface DamagedData {
  readonly reason: string
  /** False if setting aside has begun but is not complete. */
  readonly ready: boolean
}

/** Undefined unless the member is under repair. */
export async function findDamagedData(location: string): Promise<DamagedData | undefined> {
  if (!(await hasEntry(location, DAMAGED))) return undefined
  const names = await readdir(path.join(location, DAMAGED))
  const reason = names.includes('reason') ? await readFile(path.join(location, DAMAGED, 'reason'), 'utf8') : ''
  return { reason: reason || 'no reason was recorded', ready: names.includes('ready') }
}

/** Puts the member under repair. The caller must hold the directory's lock until `endSettingAside` is done. */
export async function beginSettingAside(location: string, reason: string): Promise<void> {
  const folder = path.join(location, DAMAGED)
  await mkdir(folder, { mode: 0o700, recursive: true })
  await syncDirectory(location)
  const names = await readdir(folder)
  await removeFile(path.join(folder, 'ready'))
  // An interrupted attempt keeps its original reason.
  if (!names.includes('ready') && names.includes('reason')) return
  await writeAtomically(path.join(folder, 'reason'), Buffer.from(reason))
}

/**
 * Moves a database into `damaged/`. If one is there already, the current one comes from an earlier repair attempt.
 * It is not the member's original data, so it is deleted.
 */
export async function setAside(location: string, name: 'log' | 'tree'): Promise<void> {
  const folder = path.join(location, DAMAGED)
  if (!(await hasEntry(location, name))) return
  if (await hasEntry(folder, name)) await removeFolder(path.join(location, name))
  else await renameEntry(path.join(location, name), path.join(folder, name))
  await syncDirectory(folder)
  await syncDirectory(location)
}

export async function endSettingAside(location: string): Promise<void> {
  await syncDirectory(location)
  await writeAtomically(path.join(location, DAMAGED, 'ready'), Buffer.alloc(0))
}

/** Ends the repair with one rename. */
export async function markRepaired(location: string): Promise<void> {
  await clearDiscarded(location)
  await renameEntry(path.join(location, DAMAGED), path.join(location, DISCARDED))
  await syncDirectory(location)
}

/** Also called at a start, since a crash may have left the folder. */
export async function clearDiscarded(location: string): Promise<void> {
  await removeFolder(path.join(location, DISCARDED))
}
