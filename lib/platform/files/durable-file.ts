/** File helpers of the store. Where content and directory entry are synced, a file survives a power cut (D5). */
import { fdatasync, fsync } from 'node:fs'
import { type FileHandle, open, readdir, rename, rm, unlink } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { inheritOwner } from './file-owner.ts'

/** What Windows answers while another descriptor has the file open, or a file below the directory. */
const IN_USE: ReadonlySet<string | undefined> = new Set(['EPERM', 'EBUSY', 'ENOTEMPTY'])
/** The pauses double from 1 ms to this, which makes 4 s in all. */
const PAUSE_MS_MAX = 2048

/** Opens a file for the duration of `work`. A new file is private to its owner. */
export async function withFile<T>(
  file: string,
  flags: string | number,
  work: (handle: FileHandle) => Promise<T>,
): Promise<T> {
  const handle = await open(file, flags, 0o600)
  try {
    return await work(handle)
  } finally {
    await handle.close()
  }
}

/** Use it instead of `handle.sync()` and `handle.datasync()`, which throw under Yarn's Plug'n'Play. */
export function syncFile({ fd }: FileHandle, { dataOnly = false } = {}): Promise<void> {
  const sync = dataOnly ? fdatasync : fsync
  return new Promise((resolve, reject) => sync(fd, error => (error ? reject(error) : resolve())))
}

/** `rename`, which on Windows waits for readers. */
export function renameEntry(from: string, to: string): Promise<void> {
  return retryWhileInUse(() => rename(from, to))
}

/** Deletes a file, and on Windows waits for readers. A no-op if there is none. */
export function removeFile(file: string): Promise<void> {
  return retryWhileInUse(() => unlink(file).catch(unlessMissing))
}

/** Like `removeFile`, for a directory with its contents. */
export function removeFolder(location: string): Promise<void> {
  return retryWhileInUse(() => rm(location, { recursive: true, force: true }))
}

/** Windows does not replace, move or delete what is open. Virus scanners and indexers open every new file briefly. */
async function retryWhileInUse(change: () => Promise<void>): Promise<void> {
  for (let pauseMs = 1; ; pauseMs *= 2) {
    try {
      return await change()
    } catch (error) {
      const isInUse = process.platform === 'win32' && IN_USE.has((error as NodeJS.ErrnoException).code)
      if (!isInUse || pauseMs > PAUSE_MS_MAX) throw error
    }
    await pause(pauseMs)
  }
}

export async function writeAtomically(file: string, content: Uint8Array): Promise<void> {
  const temporary = `${file}.new`
  // One that a killed process of root has left cannot be opened.
  await removeFile(temporary)
  await writeDurably(temporary, content)
  await renameEntry(temporary, file)
  await syncDirectory(path.dirname(file))
}

/** Does not sync the directory entry. */
export function writeDurably(file: string, content: Uint8Array): Promise<void> {
  return withFile(file, 'w', async handle => {
    inheritOwner(file)
    await handle.writeFile(content)
    await syncFile(handle)
  })
}

/** For `syncFile`. Undefined on Windows, which cannot open a directory; NTFS journals its entries. */
export async function openDirectory(directory: string): Promise<FileHandle | undefined> {
  return process.platform === 'win32' ? undefined : open(directory, 'r')
}

export async function syncDirectory(directory: string): Promise<void> {
  const handle = await openDirectory(directory)
  if (handle !== undefined) await syncFile(handle).finally(() => handle.close())
}

export async function hasEntry(directory: string, name: string): Promise<boolean> {
  return (await readdir(directory)).includes(name)
}

/** Moves an entry between two directories, durably. A no-op if `from` has no such entry. */
export async function move(from: string, name: string, to: string): Promise<void> {
  if (!(await hasEntry(from, name))) return
  await renameEntry(path.join(from, name), path.join(to, name))
  await syncDirectory(to)
  await syncDirectory(from)
}

/** For `catch`: turns ENOENT into undefined. */
export function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}
