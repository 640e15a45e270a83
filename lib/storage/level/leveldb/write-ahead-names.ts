/**
 * Makes the names of LevelDB's new write-ahead files durable, by syncing the directory.
 * LevelDB syncs the bytes of such a file with every synced write, but its name only with the next MANIFEST, much later.
 * A power cut may lose the file until then, and LevelDB opens without it and reports nothing (test/faults/powercut).
 * - When `around` resolves, the file that the write went to has a durable name.
 * - Most writes pay nothing. The directory is listed only during a compaction, or when LevelDB's buffer may be full.
 */
import { syncDirectory } from '../../../platform/files/durable-file.ts'
import { numberOf, writeAheadFilesOf } from './write-ahead-backup.ts'

/** Upper limit for an entry's overhead in LevelDB's buffer: lengths, sequence number and skip-list node. */
const ENTRY_OVERHEAD = 160
/** Entries up to this size share blocks of 4 KiB, of which up to a quarter may stay unused. */
const SMALL = 1024
/** Room for the first block, and for blocks that are not full. */
const BUFFER_OVERHEAD = 16 * 1024

export class WriteAheadNames {
  readonly #directory: string
  readonly #limit: number
  readonly #memoryBytes: () => number
  #newest: number
  /** Total room of all writes begun, and of all writes finished. */
  #begun = 0
  #ended = 0
  /** LevelDB's current buffer holds at most `#begun` minus this. */
  #before = 0
  /** `#ended` at the last check that found `#newest` to be the newest file. */
  #known = 0
  #compactions = 0
  #settling: Promise<void> = Promise.resolve()

  private constructor(directory: string, bufferBytes: number, memoryBytes: () => number, newest: number) {
    this.#memoryBytes = memoryBytes
    this.#directory = directory
    this.#limit = bufferBytes - BUFFER_OVERHEAD
    this.#newest = newest
  }

  /**
   * Called right after LevelDB has opened `directory`. LevelDB has then replaced CURRENT too, which is not durable yet.
   * @param memoryBytes LevelDB's memory use, including its current buffer
   */
  static async open(directory: string, bufferBytes: number, memoryBytes: () => number): Promise<WriteAheadNames> {
    await syncDirectory(directory)
    return new WriteAheadNames(directory, bufferBytes, memoryBytes, await newestIn(directory))
  }

  /** The newest write-ahead file whose name is known to be durable. */
  get newest(): number {
    return this.#newest
  }

  /** Upper limit for the room that an entry takes in LevelDB's buffer. */
  static roomOf(entryBytes: number): number {
    const room = entryBytes + ENTRY_OVERHEAD
    return room > SMALL ? room : Math.ceil((room * 4) / 3)
  }

  async around(room: number, write: () => Promise<void>): Promise<void> {
    this.#begun += room
    await write()
    this.#ended += room
    await this.settled()
  }

  /** Whether LevelDB may begin a new file at any time, and delete `newest`. */
  get isCompacting(): boolean {
    return this.#compactions > 0
  }

  /** A compaction on request begins a new file, however empty the buffer is. */
  async aroundCompaction(compact: () => Promise<void>): Promise<void> {
    this.#compactions++
    await compact()
    await this.settled()
    // After a failure the new name may not be durable, so the count stays.
    this.#compactions--
  }

  settled(): Promise<void> {
    // A failure is permanent, because the state on disk is unknown (D2).
    this.#settling = this.#settling.then(() => this.#settle())
    return this.#settling
  }

  async #settle(): Promise<void> {
    const ended = this.#ended
    if (this.isCompacting || this.#begun - this.#before >= this.#limit) {
      const newest = await newestIn(this.#directory)
      if (newest !== this.#newest) {
        await syncDirectory(this.#directory)
        this.#newest = newest
        this.#before = this.#known
      } else {
        // `roomOf` overestimates small entries twofold. Uncorrected, every second write would list the directory.
        this.#before = Math.max(this.#before, ended - this.#memoryBytes())
      }
    }
    this.#known = ended
  }
}

async function newestIn(directory: string): Promise<number> {
  return Math.max(0, ...(await writeAheadFilesOf(directory)).map(numberOf))
}
