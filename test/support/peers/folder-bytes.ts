import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** The total size of the files directly in a folder. One that is deleted meanwhile counts as 0. */
export function folderBytes(folder: string): number {
  const sizeOf = (name: string) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0
  return readdirSync(folder).reduce((sum, name) => sum + sizeOf(name), 0)
}
