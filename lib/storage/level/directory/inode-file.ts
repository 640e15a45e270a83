/**
 * The file `inode` names its own inode and time of birth, so it tells a copy of the files from the directory that a
 * peer has left. docs/internals/format.md "Directory".
 * - Each start and each stop replaces it. So a copy is noticed also if it was written over the files of the original.
 * - A copy keeps the old file until its peer has synced, however often it starts.
 * - A directory without the file, or with that of another incarnation, counts as the original.
 * - The device does not count, because a reboot or another machine gives the same volume another number.
 */
import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import {
  removeFile,
  renameEntry,
  syncDirectory,
  syncFile,
  unlessMissing,
  withFile,
} from '../../../platform/files/durable-file.ts'
import { inheritOwner } from '../../../platform/files/file-owner.ts'
import { INODE } from './own-directory.ts'

const UNKNOWN = '0'

export async function isFileCopy(location: string, incarnation: string): Promise<boolean> {
  const file = path.join(location, INODE)
  const [owner, inode, birth] = (await readFile(file, 'utf8').catch(unlessMissing))?.trim().split(' ') ?? []
  if (owner !== incarnation) return false
  const now = await identify(file)
  if (birth === UNKNOWN || now.birth === UNKNOWN) return inode !== now.inode
  // Some file systems renumber their inodes at each mount. On Linux, no copy keeps the time of birth.
  return birth !== now.birth || (process.platform !== 'linux' && inode !== now.inode)
}

/** The caller must hold the lock. */
export async function markAsOriginal(location: string, incarnation: string): Promise<void> {
  const temporary = path.join(location, `${INODE}.new`)
  await removeFile(temporary)
  await withFile(temporary, 'w', async handle => {
    inheritOwner(temporary)
    const { inode, birth } = await identify(temporary)
    await handle.writeFile(`${incarnation} ${inode} ${birth}\n`)
    await syncFile(handle)
  })
  await renameEntry(temporary, path.join(location, INODE))
  await syncDirectory(location)
}

async function identify(file: string): Promise<{ readonly inode: string; readonly birth: string }> {
  const [own, folder] = await Promise.all([stat(file, { bigint: true }), stat(path.dirname(file), { bigint: true })])
  // Some systems report the last change as the time of birth. The directory shows that, since it changes at each start.
  return { inode: `${own.ino}`, birth: folder.birthtimeNs === folder.ctimeNs ? UNKNOWN : `${own.birthtimeNs}` }
}
