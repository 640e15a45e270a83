/**
 * Puts zeros behind the end of LevelDB's write-ahead file, which LevelDB then overwrites. A sync is faster if the file
 * does not grow: it need not write the file's size.
 * - LevelDB writes at its own position, and skips zeros when it reads.
 * - Zeros go behind the end of the file, and only while LevelDB does not write. So they never cover a record.
 * - Everything else here decides only about speed.
 * Source: LevelDB util/env_posix.cc, db/log_reader.cc.
 */
import { open } from 'node:fs/promises'
import path from 'node:path'
import { numbered } from './table-check.js'

export const PADDING_BYTES = 256 * 1024
/** Padding writes each byte twice. Larger entries would lose more by that than they gain. */
export const PADDED_ENTRY_BYTES_MAX = 16 * 1024
/** The least that LevelDB adds to an entry: the heads of its record and its batch, a tag, and two lengths. */
const ENTRY_OVERHEAD = 7 + 12 + 3

export class WriteAheadPadding {
  readonly #directory: string
  /** The number of the file that was padded last. */
  #file: number | undefined
  /** At most so many of its zeros are left. */
  #left = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  /** Called before LevelDB writes an entry to the file with the number `file`. LevelDB waits until this resolves. */
  async before(entryBytes: number, file: number): Promise<void> {
    // Measured on Linux only. On Windows, LevelDB writes by other code.
    if (process.platform !== 'linux') return
    if (file !== this.#file) this.#left = 0
    this.#file = file
    if (this.#left < entryBytes && entryBytes <= PADDED_ENTRY_BYTES_MAX) {
      this.#left += PADDING_BYTES
      // If the disk is full or broken, LevelDB's own write says so.
      await pad(path.join(this.#directory, `${numbered(file)}.log`)).catch(() => {})
    }
    this.#left = Math.max(0, this.#left - entryBytes - ENTRY_OVERHEAD)
  }
}

async function pad(name: string): Promise<void> {
  const file = await open(name, 'r+')
  try {
    const { size } = await file.stat()
    await file.write(Buffer.alloc(PADDING_BYTES), 0, PADDING_BYTES, size)
  } finally {
    await file.close()
  }
}
