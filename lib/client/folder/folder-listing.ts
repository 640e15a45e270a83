/**
 * Lists the configuration files of a folder, and follows links: Kubernetes mounts each file of a ConfigMap as a link,
 * and deployments often switch a link to the next release.
 *
 * - Two listings with the same `state` have the same files with the same content.
 * - An unreadable entry is listed with its reason, so that it is never mistaken for a deleted one.
 * - So is a link without a target, which may lead to a volume that is not mounted.
 */
import type { BigIntStats } from 'node:fs'
import { lstat, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { validatePath } from '../../model/tree/path.ts'
import { FileFault } from './file-fault.ts'
import { formatOf, isConfigurationFolder, whySkipped } from './file-formats.ts'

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
  /** Links whose target is missing. Each may stand for a configuration file or a folder. */
  readonly dangling: ReadonlySet<string>
  /** Files that are not configuration, with the reason. They are no part of `state`. */
  readonly skipped: ReadonlyMap<string, string>
}

type Entry =
  | { readonly kind: 'found'; readonly stats: BigIntStats }
  | { readonly kind: 'unreadable' | 'skipped'; readonly reason: string }
  | { readonly kind: 'dangling' }

/** Lists a folder recursively, sorted by name. Throws the error of Node.js if the folder itself cannot be read. */
export async function listFolder(root: string): Promise<Listing> {
  const folders = new Map<string, string>()
  const files = new Map<string, string>()
  const unreadable = new Map<string, string>()
  const dangling = new Set<string>()
  const skipped = new Map<string, string>()

  const enter = async (path: string, stats: BigIntStats, above: readonly string[]): Promise<void> => {
    const inode = `${stats.dev}:${stats.ino}`
    if (above.includes(inode)) return // a link to one of its own ancestors
    const names = (await readdir(join(root, path))).sort()
    folders.set(path, inode)
    const found = await Promise.all(names.map(name => inspect(join(root, path, name), name)))
    for (const [index, entry] of found.entries()) {
      if (entry === undefined) continue
      const inner = path === '' ? names[index]! : `${path}/${names[index]}`
      if (entry.kind === 'dangling') dangling.add(inner)
      else if (entry.kind !== 'found') (entry.kind === 'skipped' ? skipped : unreadable).set(inner, entry.reason)
      else if (folders.size + files.size >= ENTRIES_MAX)
        throw new FileFault(`more than ${ENTRIES_MAX} files and folders`)
      else if (!entry.stats.isDirectory()) files.set(inner, fingerprintOf(entry.stats))
      else await enter(inner, entry.stats, [...above, inode]).catch(error => failed(inner, error))
    }
  }
  const failed = (path: string, error: unknown): void => {
    if (error instanceof FileFault) throw error
    if (!isMissing(error)) unreadable.set(path, (error as Error).message)
  }

  await enter('', await stat(root, { bigint: true }), [])
  const state = [...folders, ...files, ...unreadable, ...dangling.entries()].map(entry => entry.join(' ')).join('\n')
  return { state, folders, files, unreadable, dangling, skipped }
}

/** Returns undefined for an entry that is gone, or that is not worth a warning. */
async function inspect(location: string, name: string): Promise<Entry | undefined> {
  const hasFormat = formatOf(name) !== undefined
  const skipped = (): Entry | undefined => {
    const reason = whySkipped(name)
    return reason === undefined ? undefined : { kind: 'skipped', reason }
  }
  if (!hasFormat && !isConfigurationFolder(name)) return name === 'node_modules' ? undefined : skipped()
  try {
    const stats = await stat(location, { bigint: true })
    if (stats.isDirectory() && !isConfigurationFolder(name)) return undefined
    if (!stats.isDirectory() && !hasFormat) return skipped()
    const wrong = validatePath(`/${name}`)
    if (wrong !== undefined) return { kind: 'unreadable', reason: `no znode can have this name: ${wrong}` }
    if (stats.isDirectory() || stats.isFile()) return { kind: 'found', stats }
    return { kind: 'unreadable', reason: 'neither a file nor a folder' }
  } catch (error) {
    if (!isMissing(error)) return { kind: 'unreadable', reason: (error as Error).message }
    const link = await lstat(location).catch(() => undefined)
    return link?.isSymbolicLink() === true ? { kind: 'dangling' } : undefined
  }
}

export function fingerprintOf(stats: BigIntStats): string {
  return `${stats.dev}:${stats.ino} ${stats.size} ${stats.mtimeNs} ${stats.ctimeNs}`
}

/** True for an entry that was deleted after its folder was read, and for a dangling link. */
export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT'
}
