/** Finds the backup that a restore would need, so that a full store does not give it up. */
import { hasCode } from '../../model/errors.ts'
import type { Clock } from '../../platform/clock.ts'
import { type Entry, type Index, newestFirst, type Upload, uploadsOf } from '../backup-index.ts'
import type { PartReader } from '../part-reader.ts'

/** A full store refuses write after write. An upload is downloaded for only one of them in this time. */
const VERIFIED_MS = 60_000

export class IntactBackups {
  readonly #reader: PartReader
  readonly #clock: Pick<Clock, 'now'>
  readonly #verified = new Map<string, { readonly at: number; readonly isIntact: boolean }>()

  constructor(reader: PartReader, clock: Pick<Clock, 'now'>) {
    this.#reader = reader
    this.#clock = clock
  }

  /** If every backup is damaged, the newest with an intact base. Rejects if a part cannot be read. */
  async newest(index: Index, signal: AbortSignal): Promise<Entry | undefined> {
    for (const [key, { at }] of this.#verified) if (at + VERIFIED_MS <= this.#clock.now()) this.#verified.delete(key)
    const entries = newestFirst(index)
    for (const entry of entries) if (await this.#areIntact(uploadsOf(entry), signal)) return entry
    for (const entry of entries) if (await this.#areIntact([entry], signal)) return entry
    return undefined
  }

  async #areIntact(uploads: readonly Upload[], signal: AbortSignal): Promise<boolean> {
    if (await this.#reader.findMissing(uploads, signal)) return false
    for (const upload of uploads) {
      const key = `${upload.id} ${upload.sha256}`
      const verdict = this.#verified.get(key) ?? { isIntact: await this.#verify(upload, signal), at: this.#clock.now() }
      this.#verified.set(key, verdict)
      if (!verdict.isIntact) return false
    }
    return true
  }

  async #verify(upload: Upload, signal: AbortSignal): Promise<boolean> {
    try {
      for await (const _ of this.#reader.download(upload, signal));
      return true
    } catch (error) {
      if (!hasCode(error, 'STORE_DAMAGED')) throw error
      return false
    }
  }
}
