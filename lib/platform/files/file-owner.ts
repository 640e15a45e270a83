/**
 * Gives the files that root makes among those of another user to that user. Otherwise one script under `sudo` would
 * lock the service out of its own data.
 * - An entry goes only to the owner of the folder that it is in, so a link to root's files gains that user nothing.
 * - For any user but root, all of this is a no-op.
 * - The calls are synchronous, so that they also work while the process exits.
 */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lchownSync,
  lstatSync,
  openSync,
  readdirSync,
  statSync,
} from 'node:fs'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'

/** Another process has removed the file, or this root may not give it away, as in many containers. */
const TOLERATED: ReadonlySet<string | undefined> = new Set(['ENOENT', 'EPERM', 'EACCES', 'EINVAL', 'EROFS', 'ENOTSUP'])

/** Gives a file, or a folder with its contents, to the owner of the folder that it is in. */
export function inheritOwner(entry: string): void {
  if (isOthers(path.dirname(entry))) giveEntries(path.dirname(entry), [path.basename(entry)])
}

/** Makes a private folder with its parents, for the owner of the folder above. Resolves with the first that it made. */
export async function makeFolder(location: string): Promise<string | undefined> {
  const made = await mkdir(location, { recursive: true, mode: 0o700 })
  if (made !== undefined) inheritOwner(made)
  return made
}

/** Gives the contents of a directory to its owner, after LevelDB has made files there. */
export function restoreOwner(directory: string): void {
  if (isOthers(directory)) giveEntries(directory)
}

/** Does that when the returned function is called, or when the process exits before. */
export function restoreOwnerLater(directory: string): () => Promise<void> {
  if (!isOthers(directory)) return async () => {}
  const restore = (): void => {
    process.off('exit', restore)
    giveEntries(directory)
  }
  // Before the listener by which a peer's thread lets the process end.
  process.prependListener('exit', restore)
  return async () => restore()
}

function isOthers(folder: string): boolean {
  return process.geteuid?.() === 0 && (statSync(folder, { throwIfNoEntry: false })?.uid ?? 0) !== 0
}

/** @param names without them, all entries */
function giveEntries(folder: string, names?: readonly string[]): void {
  tolerantly(() => {
    const descriptor = openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY)
    try {
      const { uid, gid } = fstatSync(descriptor)
      if (uid === 0) return
      // On Linux, this path stays with the folder even if its owner replaces it by a link meanwhile.
      const opened = [`/proc/self/fd/${descriptor}`].find(existsSync) ?? folder
      for (const name of names ?? readdirSync(opened)) tolerantly(() => give(path.join(opened, name), uid, gid))
    } finally {
      closeSync(descriptor)
    }
  })
}

function give(entry: string, uid: number, gid: number): void {
  const found = lstatSync(entry)
  if (found.uid === 0 && (found.isDirectory() || (found.isFile() && found.nlink === 1))) lchownSync(entry, uid, gid)
  if (found.isDirectory()) giveEntries(entry)
}

function tolerantly(action: () => void): void {
  try {
    action()
  } catch (error) {
    if (!TOLERATED.has((error as NodeJS.ErrnoException).code)) throw error
  }
}
