/**
 * Lists the configuration files of a folder, and follows links: Kubernetes mounts each file of a ConfigMap as a link,
 * and deployments often switch a link to the next release.
 *
 * - Two listings with the same `state` have the same files with the same content.
 * - An unreadable entry is listed with its reason, so that it is never mistaken for a deleted one.
 */
import type { BigIntStats } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { validatePath } from '../../model/tree/path.js'
import { FileFault } from './file-fault.js'
import { formatOf, isConfigurationFolder } from './file-formats.js'

/** More entries suggest a wrong folder, or links that form cycles. */
const ENTRIES_MAX = 100_000

export interface Listing {
  /** Changes whenever a file or folder is added, removed or written. */
  readonly state: string
  /** Folders by their path below the root: `''`, `gateway`. The value is the device and inode number. */
  readonly folders: ReadonlyMap<string, string>
  /** Files by their path below the root: `gateway/limits.json`. The value changes whenever the file is written. */
  readonly files: ReadonlyMap<string, string>
  /** Files and folders that cannot be used, with the reason. */
  readonly unreadable: ReadonlyMap<string, string>
}

/** Lists a folder recursively, sorted by name. Throws the error of Node.js if the folder itself cannot be read. */
export async function listFolder(root: string): Promise<Listing> {
  const folders = new Map<string, string>()
  const files = new Map<string, string>()
  const unreadable = new Map<string, string>()

  const enter = async (path: string, stats: BigIntStats, above: readonly string[]): Promise<void> => {
    const inode = `${stats.dev}:${stats.ino}`
    if (above.includes(inode)) return // a link to one of its own ancestors
    const names = (await readdir(join(root, path))).sort()
    folders.set(path, inode)
    const found = await Promise.all(names.map(name => inspect(join(root, path, name), name)))
    for (const [index, entry] of found.entries()) {
      if (entry === undefined) continue
      if (folders.size + files.size >= ENTRIES_MAX) throw new FileFault(`more than ${ENTRIES_MAX} files and folders`)
      const inner = path === '' ? names[index]! : `${path}/${names[index]}`
      if (typeof entry === 'string') unreadable.set(inner, entry)
      else if (!entry.isDirectory()) files.set(inner, fingerprintOf(entry))
      else await enter(inner, entry, [...above, inode]).catch(error => failed(inner, error))
    }
  }
  const failed = (path: string, error: unknown): void => {
    if (error instanceof FileFault) throw error
    if (!isMissing(error)) unreadable.set(path, (error as Error).message)
  }

  await enter('', await stat(root, { bigint: true }), [])
  const state = [...folders, ...files, ...unreadable].map(entry => entry.join(' ')).join('\n')
  return { state, folders, files, unreadable }
}

/** Returns undefined if the entry is not configuration, and the reason if it cannot be used. */
async function inspect(location: string, name: string): Promise<BigIntStats | string | undefined> {
  if (formatOf(name) === undefined && !isConfigurationFolder(name)) return undefined
  try {
    const found = await stat(location, { bigint: true })
    if (found.isDirectory() ? !isConfigurationFolder(name) : formatOf(name) === undefined) return undefined
    const wrong = validatePath(`/${name}`)
    if (wrong !== undefined) return `no znode can have this name: ${wrong}`
    return found.isDirectory() || found.isFile() ? found : 'neither a file nor a folder'
  } catch (error) {
    return isMissing(error) ? undefined : (error as Error).message
  }
}

export function fingerprintOf(stats: BigIntStats): string {
  return `${stats.dev}:${stats.ino} ${stats.size} ${stats.mtimeNs} ${stats.ctimeNs}`
}

/** True for an entry that was deleted after its folder was read, and for a dangling link. */
export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT'
}
