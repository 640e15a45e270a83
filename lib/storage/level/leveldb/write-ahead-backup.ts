/**
 * Keeps the write-ahead files of a database until LevelDB has read them. LevelDB treats an I/O error as the end of such
 * a file: it continues without the rest, and deletes the file.
 * - Before LevelDB opens, `write-ahead-backup/` gets hard links to the files. LevelDB ignores this folder.
 * - LevelDB's LOG shows what it has read. If something is missing, the start fails, and the folder stays.
 * - On Windows LevelDB writes no LOG if the path is not ASCII. The database is then compared with the files.
 * - A start that finds the folder restores the files under new numbers. Replaying them twice is harmless: they hold the
 *   newest operations, in the same order.
 * Source: LevelDB db/db_impl.cc, db/log_reader.cc.
 */
import { copyFile, link, mkdir, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { ZooKeeperError } from '../../../model/errors.ts'
import { hasEntry, removeFolder, renameEntry, syncDirectory } from '../../../platform/files/durable-file.ts'
import type { Manifest } from './manifest.ts'
import { currentManifest, numbered } from './table-check.ts'
import { type Entries, firstNotApplied, newestOperationIn } from './write-ahead-file.ts'

export const BACKUP = 'write-ahead-backup'
/** The folder before it is complete, and while it is being deleted. */
const PARTIAL = `${BACKUP}.partial`

export class WriteAheadBackup {
  readonly #location: string
  /** The names of the files that LevelDB has to read. */
  readonly #files: readonly string[]

  private constructor(location: string, files: readonly string[]) {
    this.#location = location
    this.#files = files
  }

  /**
   * Called before LevelDB opens a database.
   * Reads every file first, which also warms the page cache. If one is unreadable, it rejects before any change.
   * @param create LevelDB creates the database if there is none
   */
  static async make(location: string, create: boolean): Promise<WriteAheadBackup> {
    const manifest = await currentManifest(location)
    if (manifest === undefined) {
      // A new database has no use for the files of an old one. Otherwise LevelDB refuses to open, and deletes nothing.
      if (create) await removeFolder(path.join(location, BACKUP))
      return new WriteAheadBackup(location, [])
    }
    await removeFolder(path.join(location, PARTIAL))
    const isThere = (await hasEntry(location, BACKUP)) && (await restore(location, manifest))
    const files = (await writeAheadFilesOf(location)).filter(name => numberOf(name) >= manifest.logNumber)
    for (const name of files) await readFile(path.join(location, name))
    if (!isThere && files.length > 0) {
      await linkAll(location, location, files, files)
      // All links are durable before the folder gets its name.
      await syncDirectory(path.join(location, PARTIAL))
      await renameEntry(path.join(location, PARTIAL), path.join(location, BACKUP))
    }
    return new WriteAheadBackup(location, files)
  }

  /**
   * Called when LevelDB has opened, before the first write. The caller then syncs the directory and calls `remove`.
   * Rejects with STORAGE_FAILED if LevelDB has not read everything.
   */
  async release(database: Entries): Promise<void> {
    if (this.#files.length === 0) return
    // LevelDB also opens if it cannot create its LOG. Outside Windows that means a failing disk.
    const missed = await readFile(path.join(this.#location, 'LOG'), 'utf8').then(
      log => missedIn(log, this.#location, this.#files),
      (error: Error) => (process.platform === 'win32' ? this.#missedBy(database) : error.message),
    )
    if (missed !== undefined) {
      throw new ZooKeeperError(
        'STORAGE_FAILED',
        `LevelDB could not read all write-ahead files of ${this.#location} (${missed}). ` +
          `They are kept in ${BACKUP}, and the next start reads them again.`,
      )
    }
    await renameEntry(path.join(this.#location, BACKUP), path.join(this.#location, PARTIAL))
  }

  async remove(): Promise<void> {
    await removeFolder(path.join(this.#location, PARTIAL))
  }

  async #missedBy(database: Entries): Promise<string | undefined> {
    const backup = path.join(this.#location, BACKUP)
    const file = await firstNotApplied(backup, await writeAheadFilesOf(backup), database)
    return file && `the database lacks a write of ${file}`
  }
}

export async function writeAheadFilesOf(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter(name => name.endsWith('.log')).sort((a, b) => numberOf(a) - numberOf(b))
}

/** LevelDB names the files like 000012.log. */
export function numberOf(name: string): number {
  return Number.parseInt(name, 10)
}

/** What LevelDB has not read, according to its LOG. Damaged records do not count: a power cut leaves them behind. */
function missedIn(log: string, location: string, files: readonly string[]): string | undefined {
  const lines = log.replaceAll(`${location}/`, '').split(/[\r\n]+/)
  const error = lines
    .map(line => /(?:Ignoring error |\(ignoring error\) .*: dropping \d+ bytes; )(?!Corruption: )(.*)/.exec(line)?.[1])
    .find(words => words !== undefined)
  if (error !== undefined) return error
  const unread = files.find(name => !lines.some(line => line.endsWith(`Recovering log #${numberOf(name)}`)))
  return unread && `${unread} was not opened`
}

/**
 * Restores the files of a leftover backup.
 * Deletes the backup and returns false if the database has been written to since, as by an earlier release.
 */
async function restore(location: string, { logNumber, nextFile, lastSequence }: Manifest): Promise<boolean> {
  const backup = path.join(location, BACKUP)
  const kept = await writeAheadFilesOf(backup)
  const present = (await writeAheadFilesOf(location)).filter(name => numberOf(name) >= logNumber)
  const newest = Math.max(lastSequence, await newestOperationIn(location, present))
  if (newest > (await newestOperationIn(backup, kept))) {
    await removeFolder(backup)
    return false
  }
  // LevelDB ignores numbers below `logNumber`. If this is interrupted, the next start uses the same names.
  const names = kept.map((name, at) => (numberOf(name) < logNumber ? `${numbered(nextFile + at)}.log` : name))
  await linkAll(location, backup, kept, names)
  for (const name of names) await renameEntry(path.join(location, PARTIAL, name), path.join(location, name))
  await removeFolder(path.join(location, PARTIAL))
  return true
}

/** Creates the folder PARTIAL in `location`, with links to `files` of `from`, or copies if links are unsupported. */
async function linkAll(
  location: string,
  from: string,
  files: readonly string[],
  names: readonly string[],
): Promise<void> {
  const partial = path.join(location, PARTIAL)
  await mkdir(partial, { mode: 0o700 })
  for (const [index, file] of files.entries()) {
    const [source, target] = [path.join(from, file), path.join(partial, names[index]!)]
    await link(source, target).catch(() => copyFile(source, target))
  }
}
