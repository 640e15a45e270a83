/**
 * The total size of a directory's files, for reports of a peer's disk use.
 * LevelDB makes and deletes files all the time. A file that disappears during the count counts as 0.
 */
import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'

export async function directorySize(directory: string): Promise<number> {
  const names = await unlessGone(readdir(directory))
  const sizes = await Promise.all((names ?? []).map(name => unlessGone(stat(path.join(directory, name)))))
  return sizes.reduce((sum, stats) => sum + (stats?.size ?? 0), 0)
}

async function unlessGone<T>(found: Promise<T>): Promise<T | undefined> {
  try {
    return await found
  } catch (error) {
    if ((error as { code?: unknown }).code === 'ENOENT') return undefined
    throw error
  }
}
