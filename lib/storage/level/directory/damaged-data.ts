/**
 * The folder `damaged/`: a member's damaged log and tree, kept until the ensemble has restored the member's history.
 * - While `damaged/` exists, the member is not whole, whatever else its directory holds.
 * - The first damaged log and tree stay there untouched, as they may be the only copy.
 * - `damaged/ready` says that a new log and tree have been made in their place.
 * - Setting aside can break off anywhere, and then begins again.
 * - One rename ends the repair, so no crash makes the member look whole too early.
 * docs/format.md "Damaged data".
 */
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { syncDirectory, writeAtomically } from './durable-file.js'

const DAMAGED = 'damaged'
/** The name of `damaged/` once the member is whole, until it is deleted. */
const DISCARDED = 'discarded'

export interface DamagedData {
  readonly reason: string
  /** False if setting aside has begun but is not complete. */
  readonly ready: boolean
}

/** Undefined for a whole member. */
export async function findDamagedData(location: string): Promise<DamagedData | undefined> {
  if (!(await readdir(location)).includes(DAMAGED)) return undefined
  const names = await readdir(path.join(location, DAMAGED))
  const reason = names.includes('reason') ? await readFile(path.join(location, DAMAGED, 'reason'), 'utf8') : ''
  return { reason: reason || 'the reason was not written down', ready: names.includes('ready') }
}

/** From here on the member is not whole. The caller must hold the directory's lock until `endSettingAside` is done. */
export async function beginSettingAside(location: string, reason: string): Promise<void> {
  const place = path.join(location, DAMAGED)
  await mkdir(place, { mode: 0o700, recursive: true })
  await syncDirectory(location)
  const names = await readdir(place)
  await rm(path.join(place, 'ready'), { force: true })
  // An interrupted round keeps its reason when it begins again.
  if (!names.includes('ready') && names.includes('reason')) return
  await writeAtomically(path.join(place, 'reason'), Buffer.from(reason))
}

/**
 * Moves a database into `damaged/`. If the first damaged one is there already, an earlier repair made the present one.
 * That is not the member's history, so it is deleted.
 */
export async function setAside(location: string, name: 'log' | 'tree'): Promise<void> {
  const place = path.join(location, DAMAGED)
  if (!(await readdir(location)).includes(name)) return
  if ((await readdir(place)).includes(name)) await rm(path.join(location, name), { recursive: true })
  else await rename(path.join(location, name), path.join(place, name))
  await syncDirectory(place)
  await syncDirectory(location)
}

export async function endSettingAside(location: string): Promise<void> {
  await syncDirectory(location)
  await writeAtomically(path.join(location, DAMAGED, 'ready'), Buffer.alloc(0))
}

/** Makes the member whole, by one rename. */
export async function forgetDamage(location: string): Promise<void> {
  await clearDiscarded(location)
  await rename(path.join(location, DAMAGED), path.join(location, DISCARDED))
  await syncDirectory(location)
}

/** Also called at a start, since a crash may have left the folder. */
export async function clearDiscarded(location: string): Promise<void> {
  await rm(path.join(location, DISCARDED), { recursive: true, force: true })
}
