/**
 * Data that `vivarium restore` or `import` has put into the directory of a peer that waits to join.
 * - They appear in one step as `restored/`, also while that peer runs. Only the holder of the lock moves them in place.
 * - The identity moves last, so after a crash the directory is still in its first start, and the move continues.
 * - They never replace data that have an identity.
 */
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { hasEntry, move, removeFolder } from '../../../platform/files/durable-file.ts'
import { METADATA_FILES } from './own-directory.ts'

export const RESTORED = 'restored'
const DATA = ['log', 'tree', 'mark', 'identity']

/**
 * The caller holds the lock of `location`.
 * @param isWanted false discards them, as for a peer that has joined an ensemble meanwhile
 */
export async function adoptRestored(location: string, isWanted = true): Promise<void> {
  const names = await readdir(location)
  if (!names.includes(RESTORED)) return
  const restored = path.join(location, RESTORED)
  if (isWanted && !names.includes('identity') && (await hasEntry(restored, 'identity'))) {
    for (const name of METADATA_FILES) await removeFolder(path.join(location, name))
    for (const name of DATA) {
      if (await hasEntry(restored, name)) await removeFolder(path.join(location, name))
      await move(restored, name, location)
    }
  }
  await removeFolder(restored)
}
