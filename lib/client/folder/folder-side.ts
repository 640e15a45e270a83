/**
 * The file side of a sync: reads a folder once it is stable, and writes files.
 *
 * - A folder is read when it has not changed for a while. The wait is longer if a file lacks its final line end,
 *   since half of a YAML, TOML or .env file is often valid.
 * - A file is parsed again only after it has changed.
 * - A file is written under another name and then renamed, so programs never read half of it.
 */
import { mkdir, readFile, realpath, rename, rmdir, stat, unlink, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { FileFault } from './file-fault.ts'
import { fileText, formatOf, jsonOf } from './file-formats.ts'
import { fingerprintOf, isMissing, type Listing, listFolder } from './folder-listing.ts'
import type { Contents, PlannedChange } from './sync-plan.ts'
import { FILE_BYTES_MAX } from './value-checks.ts'

export const DANGLING = 'the target of the link is missing; restore it, or delete the link'
/** After this many attempts, files that are still changing are skipped, so that they do not block the others. */
const ATTEMPTS_MAX = 20
const READ_AT_ONCE = 32
/** The extra wait for the writer of a file that lacks its final line end. */
const OPEN_LINE_MS = 1000

export interface FolderContent {
  readonly listing: Listing
  readonly contents: Contents
  readonly faults: ReadonlyMap<string, Error>
  readonly warnings: ReadonlyMap<string, FileFault | string>
}

interface ReadFile {
  /** The file's fingerprint when it was read, as in `Listing.files`. */
  readonly fingerprint: string
  readonly content: string | Error
  readonly warning?: FileFault | undefined
  readonly endsWithinLine?: boolean
}

/** The target has changed since it was read. The pass must restart. */
export class TargetChanged extends Error {}

/** A backslash could lead out of the folder, and a colon names a stream of another file. The names are of devices. */
const NOT_ON_WINDOWS = /[<>:"\\|?*]|[. ]$|^(?:con|prn|aux|nul|com[1-9]|lpt[1-9])(?:\.|$)/i

function differsInCase(one: string, other: string): boolean {
  return one !== other && one.toLowerCase() === other.toLowerCase()
}

export class FolderSide {
  readonly root: string
  readonly #pause: (ms?: number) => Promise<void>
  #read: ReadonlyMap<string, ReadFile> = new Map()

  /** @param pause resolves after `ms`, by default after `settleMs` */
  constructor(root: string, pause: (ms?: number) => Promise<void>) {
    this.root = root
    this.#pause = pause
  }

  /** The content of the folder at one moment. */
  async read(): Promise<FolderContent> {
    let before = await listFolder(this.root)
    for (let attempt = 1; ; attempt++) {
      await this.#pause()
      const listing = await listFolder(this.root)
      const isLast = attempt === ATTEMPTS_MAX
      if (listing.state === before.state || isLast) {
        const found = await this.#readFiles(listing, isLast ? before : listing)
        before = await listFolder(this.root)
        if (before.state === listing.state || isLast) return found
      } else before = listing
    }
  }

  /**
   * The caller lists the folder again afterwards, which detects a concurrent writer.
   * @param before files that differ from this listing are still being written
   */
  async #readFiles(listing: Listing, before: Listing): Promise<FolderContent> {
    const read = new Map<string, ReadFile>()
    const names = [...listing.files]
    for (let at = 0; at < names.length; at += READ_AT_ONCE) {
      const some = names.slice(at, at + READ_AT_ONCE).map(async ([name, fingerprint]) => {
        const known = this.#read.get(name)
        if (known?.fingerprint === fingerprint) return known
        const isWritten = before.files.get(name) !== fingerprint
        const changing = new FileFault('the file keeps changing; it is read once it is stable')
        return isWritten ? { fingerprint, content: changing } : this.#readFile(name, fingerprint)
      })
      for (const [index, found] of (await Promise.all(some)).entries()) read.set(names[at + index]![0], found)
    }
    const isOpen = [...read].some(([name, file]) => file.endsWithinLine && file !== this.#read.get(name))
    if (isOpen) await this.#pause(OPEN_LINE_MS)
    this.#read = read
    const contents = new Map<string, string | undefined>()
    const faults = new Map<string, Error>()
    const warnings = new Map<string, FileFault | string>(listing.skipped)
    for (const [name, { content, warning }] of read) {
      if (warning !== undefined) warnings.set(name, warning)
      contents.set(name, content instanceof Error ? undefined : content)
      if (content instanceof Error) faults.set(name, content)
    }
    for (const [name, reason] of listing.unreadable) {
      contents.set(name, undefined)
      faults.set(name, new FileFault(reason))
    }
    return { listing, contents, faults, warnings }
  }

  async #readFile(name: string, fingerprint: string): Promise<ReadFile> {
    const size = Number(fingerprint.split(' ')[1])
    if (size > FILE_BYTES_MAX)
      return { fingerprint, content: new FileFault(`${size} bytes; at most ${FILE_BYTES_MAX} are read`) }
    try {
      const [bytes, format] = [await readFile(join(this.root, name)), formatOf(basename(name))!]
      const endsWithinLine = format !== 'json' && !/[\r\n]/.test(bytes.subarray(-1).toString())
      let warning: FileFault | undefined
      const content = await jsonOf(bytes, format, found => (warning = found))
      return { fingerprint, content, warning, endsWithinLine }
    } catch (error) {
      return { fingerprint, content: error as Error }
    }
  }

  /**
   * Writes or deletes one file. Rejects with TargetChanged if the file differs from `listing`, with FileFault if
   * its format cannot hold the value, and with the errors of Node.js.
   */
  async write({ name, json }: PlannedChange, listing: Listing): Promise<void> {
    if (listing.dangling.has(name)) throw new FileFault(DANGLING)
    const text = json === undefined ? undefined : await fileText(json, formatOf(basename(name))!)
    if (text !== undefined && process.platform === 'win32' && name.split('/').some(part => NOT_ON_WINDOWS.test(part)))
      throw new FileFault('no file on Windows can have this name')
    const location = join(this.root, name)
    const fingerprint = await stat(location, { bigint: true }).then(fingerprintOf, error => {
      if (isMissing(error)) return undefined
      throw error
    })
    if (fingerprint !== listing.files.get(name)) {
      const otherCase = [...listing.files].find(
        ([other, its]) => its === fingerprint && differsInCase(other, name),
      )?.[0]
      if (otherCase !== undefined) throw new FileFault(`this file system does not tell this name from ${otherCase}`)
      throw new TargetChanged(name)
    }
    if (text === undefined) return this.#delete(name)
    await mkdir(dirname(location), { recursive: true })
    // Renaming onto a link would replace the link.
    const target = fingerprint === undefined ? location : await realpath(location)
    const unfinished = `${target}.vivarium.tmp`
    const mode = fingerprint === undefined ? 0o600 : (await stat(target)).mode
    await writeFile(unfinished, text, { mode, flush: true })
    await rename(unfinished, target)
  }

  /** Deletes a file, and the folders that this leaves empty. */
  async #delete(name: string): Promise<void> {
    await unlink(join(this.root, name))
    try {
      for (let folder = dirname(name); folder !== '.'; folder = dirname(folder)) await rmdir(join(this.root, folder))
    } catch {
      // The folder is not empty, or cannot be removed.
    }
  }
}
