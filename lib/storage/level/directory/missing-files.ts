/**
 * Notices that the files of an open store were deleted, moved or replaced (D16). POSIX lets the store write on into
 * files that no restart would find.
 * - It looks only at what the next start needs. Locks, LevelDB's LOG and the znode history do not count.
 * - Only ENOENT and ENOTDIR mean that a file is missing. Any other error says nothing, and is thrown unless
 *   another file is missing.
 */
import type { BigIntStats } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { isOtherFile } from '../../../platform/files/other-file.ts'
import type { Database } from '../leveldb/database.ts'
import { numbered } from '../leveldb/table-check.ts'
import { numberOf } from '../leveldb/write-ahead-backup.ts'

export interface MissingFile {
  readonly file: string
  /** Another file has its name. The directory may belong to another peer by now. */
  readonly isReplaced: boolean
}

export class MissingFiles {
  readonly #location: string
  readonly #log: Database
  readonly #tree: Database
  /** By folder, a file that the store holds open. So no other file gets its inode. */
  readonly #open = new Map<string, { readonly file: string; readonly stats: BigIntStats }>()

  constructor(location: string, log: Database, tree: Database) {
    this.#location = location
    this.#log = log
    this.#tree = tree
  }

  /** The first call must come while the directory is whole, because later ones compare with it. */
  async find(): Promise<MissingFile | undefined> {
    // LevelDB replaces files at any time, so one listing can lack both the old and the new one.
    return (await this.#look()) && this.#look()
  }

  /** Whether the log's next write goes to a file that is in place. One system call; false proves nothing. */
  async hasLogFile(): Promise<boolean> {
    return (await this.#compare(writeAheadFileOf(this.#log))) === undefined
  }

  async #look(): Promise<MissingFile | undefined> {
    const identity = path.join(this.#location, 'identity')
    const results = await Promise.allSettled([
      this.#compare(path.join(this.#location, 'mark')),
      stat(identity)
        .then(undefined, unlessGone)
        .then(stats => (stats ? undefined : gone(identity))),
      ...[this.#log, this.#tree].map(database => this.#lookInto(database)),
    ])
    const found = results.flatMap(result => (result.status === 'fulfilled' && result.value) || [])
    if (found.length === 0) for (const result of results) if (result.status === 'rejected') throw result.reason
    return found.find(each => each.isReplaced) ?? found[0]
  }

  async #lookInto(database: Database): Promise<MissingFile | undefined> {
    const [oldest, before] = [database.writeAheadNumber, tablesOf(database)]
    const [listed, written] = await Promise.all([list(database.location), this.#compare(writeAheadFileOf(database))])
    if (listed === undefined) return gone(database.location)
    if (written?.isReplaced) return written
    if (!listed.some(name => name.endsWith('.log') && numberOf(name) >= oldest)) return written
    const [names, after] = [new Set(listed), new Set(tablesOf(database))]
    const manifest = listed.find(name => name.startsWith('MANIFEST-')) ?? 'MANIFEST'
    const lacking = ['CURRENT', manifest, ...before.filter(name => after.has(name))].find(name => !names.has(name))
    return lacking === undefined ? undefined : gone(path.join(database.location, lacking))
  }

  async #compare(file: string): Promise<MissingFile | undefined> {
    const stats = await stat(file, { bigint: true }).catch(unlessGone)
    if (stats === undefined) return gone(file)
    const first = this.#open.get(path.dirname(file))
    if (first?.file !== file) return void this.#open.set(path.dirname(file), { file, stats })
    const isReplaced = isOtherFile(first.stats, stats)
    return isReplaced ? { file, isReplaced } : undefined
  }
}

/** Undefined if the folder is gone. Without a free file descriptor, only `stat` can tell that. */
function list(folder: string): Promise<string[] | undefined> {
  return readdir(folder)
    .catch(error => stat(folder).then(() => Promise.reject(error)))
    .catch(unlessGone)
}

function gone(file: string): MissingFile {
  return { file, isReplaced: false }
}

function unlessGone(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error
}

function writeAheadFileOf(database: Database): string {
  return path.join(database.location, `${numbered(database.writeAheadNumber)}.log`)
}

/** The names of the tables in use. LevelDB lists each as ` 17:123['a' @ 5 : 1 .. 'd' @ 9 : 1]`. */
function tablesOf(database: Database): string[] {
  const tables = database.getProperty('leveldb.sstables').matchAll(/^ (\d+):\d+\[/gm)
  return [...tables].map(([, number]) => `${numbered(Number(number))}.ldb`)
}
