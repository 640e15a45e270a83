/** File helpers of the store. Where content and directory entry are synced, a file survives a power cut (D5). */
import { type FileHandle, open, readdir, rename } from 'node:fs/promises'
import path from 'node:path'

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

export async function writeAtomically(file: string, content: Uint8Array): Promise<void> {
  const temporary = `${file}.new`
  await writeDurably(temporary, content)
  await rename(temporary, file)
  await syncDirectory(path.dirname(file))
}

/** Does not sync the directory entry. */
export function writeDurably(file: string, content: Uint8Array): Promise<void> {
  return withFile(file, 'w', async handle => {
    await handle.writeFile(content)
    await handle.sync()
  })
}

export async function syncDirectory(directory: string): Promise<void> {
  // Windows cannot open a directory; NTFS journals its entries.
  if (process.platform !== 'win32') await withFile(directory, 'r', handle => handle.sync())
}

export async function hasEntry(directory: string, name: string): Promise<boolean> {
  return (await readdir(directory)).includes(name)
}

/** Moves an entry between two directories, durably. A no-op if `from` has no such entry. */
export async function move(from: string, name: string, to: string): Promise<void> {
  if (!(await hasEntry(from, name))) return
  await rename(path.join(from, name), path.join(to, name))
  await syncDirectory(to)
  await syncDirectory(from)
}

/** For `catch`: turns ENOENT into undefined. */
export function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}
