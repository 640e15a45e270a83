/**
 * Preallocates LevelDB's write-ahead file with zeros, which LevelDB then overwrites. An fsync is faster if the file
 * does not grow, because it need not write the file's size.
 * - LevelDB writes at its own position, and skips zeros when it reads.
 * - Zeros are appended at the end of the file, and only while LevelDB is not writing. So they never cover a record.
 * - Everything else here affects only speed.
 * Source: LevelDB util/env_posix.cc, db/log_reader.cc.
 */
import path from 'node:path'
import { withFile } from '../../../platform/files/durable-file.ts'
import { numbered } from './table-check.ts'

export const PADDING_BYTES = 256 * 1024
/** Padding writes each byte twice. Larger entries would lose more by that than they gain. */
export const PADDED_ENTRY_BYTES_MAX = 16 * 1024
/** The least that LevelDB adds to an entry: the headers of its record and its batch, a tag, and two lengths. */
const ENTRY_OVERHEAD = 7 + 12 + 3

export class WriteAheadPadding {
  readonly #directory: string
  /** The number of the file that was padded last. */
  #file: number | undefined
  /** An upper bound for the zeros left in it. */
  #left = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  /** Called before LevelDB writes an entry to the file with the number `file`. LevelDB waits until this resolves. */
  async before(entryBytes: number, file: number): Promise<void> {
    // Measured on Linux only. On Windows, LevelDB has a different write path.
    if (process.platform !== 'linux') return
    if (file !== this.#file) this.#left = 0
    this.#file = file
    if (this.#left < entryBytes && entryBytes <= PADDED_ENTRY_BYTES_MAX) {
      this.#left += PADDING_BYTES
      // If the disk is full or broken, LevelDB's own write reports it.
      await pad(path.join(this.#directory, `${numbered(file)}.log`)).catch(() => {})
    }
    this.#left = Math.max(0, this.#left - entryBytes - ENTRY_OVERHEAD)
  }
}

async function pad(name: string): Promise<void> {
  await withFile(name, 'r+', async file => {
    const { size } = await file.stat()
    await file.write(Buffer.alloc(PADDING_BYTES), 0, PADDING_BYTES, size)
  })
}
