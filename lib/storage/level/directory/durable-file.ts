/**
 * Writes the files beside the databases. Each is written whole or not at all.
 * Content and directory entry are synced, so the file survives a power cut (D5).
 */
import { open, rename } from 'node:fs/promises'
import path from 'node:path'

export async function writeAtomically(file: string, content: Uint8Array): Promise<void> {
  const temporary = `${file}.new`
  await writeDurably(temporary, content)
  await rename(temporary, file)
  await syncDirectory(path.dirname(file))
}

/** Does not sync the directory entry. */
export async function writeDurably(file: string, content: Uint8Array): Promise<void> {
  const handle = await open(file, 'w', 0o600)
  try {
    await handle.writeFile(content)
    await handle.sync()
  } finally {
    await handle.close()
  }
}

export async function syncDirectory(directory: string): Promise<void> {
  // Windows cannot open a directory; NTFS journals its entries.
  if (process.platform === 'win32') return
  const handle = await open(directory, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
