/** The record of a sync into a folder: a hidden file there, which tells its own files from those of others. */
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isMissing } from './folder-listing.ts'
import { digestOf, type SyncRecord } from './sync-plan.ts'

export class FolderRecord {
  readonly #file: string
  #text = ''

  /** @param path the subtree. Each one that is synced into the folder has its own record. */
  constructor(folder: string, path: string) {
    this.#file = join(folder, `.vivarium-sync-${digestOf(path)}`)
  }

  /** A damaged line makes its file count as that of another program. */
  async read(): Promise<SyncRecord> {
    this.#text = await readFile(this.#file, 'utf8').catch(error => {
      if (isMissing(error)) return ''
      throw error
    })
    return new Map(Array.from(this.#text.matchAll(/^(\S+) (\S+)/gm), ([, key, digest]) => [key!, digest!]))
  }

  async write(record: SyncRecord): Promise<void> {
    const text = Array.from(record, entry => `${entry.join(' ')}\n`).join('')
    if (text === this.#text) return
    await writeFile(`${this.#file}.tmp`, text, { mode: 0o600, flush: true })
    await rename(`${this.#file}.tmp`, this.#file)
  }
}
