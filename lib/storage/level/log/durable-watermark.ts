/**
 * The durable watermark: a position that this peer's log is known to have reached. docs/internals/format.md "Durable
 * watermark". It is a file outside LevelDB, which can silently lose acknowledged entries to a flipped bit (D1, D3).
 * - A log that ends below the watermark is damaged. A break above it is treated as a torn tail.
 * - The watermark is never ahead of the synced log and epochs of its generation.
 * - It follows them within WATERMARK_DELAY_MS, even on an idle peer.
 * - truncate lowers it before the log is truncated. A snapshot invalidates it by starting a new generation.
 * - Writes alternate between two slots, so a torn write leaves the previous watermark.
 * - Each slot also has the commit point (D11), in a second record that earlier releases do not read.
 */
import { type FileHandle, open } from 'node:fs/promises'
import type { ZooKeeperError } from '../../../model/errors.ts'
import type { Epochs } from '../../../model/messages/log-summary.ts'
import type { Zxid } from '../../../model/zxid.ts'
import { syncFile, writeDurably } from '../../../platform/files/durable-file.ts'
import { clearTimeout, setTimeout } from '../../../platform/timers.ts'
import { dataLost } from '../leveldb/database.ts'
import type { FailStop } from '../leveldb/fail-stop.ts'
import { decodeWords, encodeWords, fromTwoWords, twoWords, wordsLength } from '../leveldb/fixed-record.ts'

const WATERMARK_DELAY_MS = 50
const VERSION = 1
const WORDS = 7
const COMMIT_VERSION = 1
const COMMIT_WORDS = 2
/** A disk sector: a torn write of one slot does not touch the other. */
const SLOT_BYTES = 512

interface Watermark {
  readonly generation: number
  /** The last entry of the log that is known to be durable. */
  readonly zxid: Zxid
  readonly epochs: Epochs
  /** The last entry that is known to be committed. Missing if it was never written, or its record is damaged. */
  readonly committed?: Zxid
}

export class DurableWatermark {
  readonly #file: FileHandle
  readonly #failStop: FailStop
  /** Both slots were intact, so the watermark is the last one written. */
  readonly intact: boolean
  #sequence: number
  #mark: Watermark
  #dirty = false
  #timer: NodeJS.Timeout | undefined
  /** The last write. Writes run one after another. */
  #writing: Promise<void> = Promise.resolve()

  private constructor(file: FileHandle, failStop: FailStop, intact: boolean, sequence: number, mark: Watermark) {
    this.#file = file
    this.intact = intact
    this.#failStop = failStop
    this.#sequence = sequence
    this.#mark = mark
  }

  /** Creates the file, at the first start. */
  static async create(path: string, mark: Watermark): Promise<void> {
    const content = Buffer.alloc(2 * SLOT_BYTES)
    encodeSlot(0, mark).copy(content, 0)
    encodeSlot(1, mark).copy(content, SLOT_BYTES)
    await writeDurably(path, content)
  }

  static async open(path: string, failStop: FailStop): Promise<DurableWatermark> {
    let file: FileHandle
    try {
      file = await open(path, 'r+')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      throw dataLost(`${path} is missing`, error)
    }
    try {
      const content = Buffer.alloc(2 * SLOT_BYTES)
      await file.read(content, 0, content.length, 0)
      const newest = decodeWatermark(content)
      if (newest === undefined) throw dataLost(`${path} is damaged`)
      return new DurableWatermark(file, failStop, newest.intact, newest.sequence, newest.mark)
    } catch (error) {
      await file.close()
      throw error
    }
  }

  get value(): Watermark {
    return this.#mark
  }

  /** Call it once the log or the epochs of `mark` are durable. The file follows within WATERMARK_DELAY_MS. */
  advance(mark: Partial<Watermark>): void {
    this.#mark = { ...this.#mark, ...mark }
    this.#dirty = true
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      // The FailStop keeps the failure, and the next call to the store throws it.
      this.flush().catch(() => {})
    }, WATERMARK_DELAY_MS)
  }

  /** Resolves when `mark` is durable. Only then may the log be truncated. */
  lower(mark: Partial<Watermark>): Promise<void> {
    this.#mark = { ...this.#mark, ...mark }
    this.#dirty = true
    return this.flush()
  }

  /** Resolves when the current watermark is durable. */
  flush(): Promise<void> {
    const before = this.#writing
    this.#writing = this.#failStop.run('writing the durable watermark', async () => {
      await before
      if (!this.#dirty) return
      this.#dirty = false
      this.#sequence++
      const slot = encodeSlot(this.#sequence, this.#mark)
      await this.#file.write(slot, 0, slot.length, (this.#sequence % 2) * SLOT_BYTES)
      await syncFile(this.#file, { dataOnly: true })
    })
    return this.#writing
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    try {
      // The first failure has been reported already. Nothing is written after it.
      if (this.#failStop.failed) await this.#writing.catch(() => {})
      else await this.flush()
    } finally {
      await this.#file.close()
    }
  }
}

/** The newest intact slot. Undefined if neither is intact. Throws DATA_TOO_NEW. */
export function decodeWatermark(content: Buffer): (WatermarkSlot & { readonly intact: boolean }) | undefined {
  const slots = [0, 1].map(slot => decodeSlot(content, slot)).filter(slot => slot !== undefined)
  const [newest] = slots.sort((a, b) => b.sequence - a.sequence)
  return newest === undefined ? undefined : { ...newest, intact: slots.length === 2 }
}

export function encodeSlot(sequence: number, { generation, zxid, epochs, committed }: Watermark): Buffer {
  const words = [generation, zxid.epoch, zxid.counter, epochs.accepted, epochs.current]
  const record = encodeWords(VERSION, [...twoWords(sequence), ...words])
  if (committed === undefined) return record
  return Buffer.concat([record, encodeWords(COMMIT_VERSION, [committed.epoch, committed.counter])])
}

/** Undefined for a slot that is torn or was never written. Throws DATA_TOO_NEW for an intact one of a later version. */
export function decodeSlot(content: Buffer, slot: number): WatermarkSlot | undefined {
  const at = slot * SLOT_BYTES
  return unlessCorrupt(() => {
    const words = decodeWords(content.subarray(at, at + wordsLength(WORDS)), VERSION, WORDS, 'the durable watermark')
    const [high, low, generation, epoch, counter, accepted, current] = words as SlotWords
    const committed = unlessCorrupt(() => decodeCommitPoint(content.subarray(at + wordsLength(WORDS))))
    return {
      sequence: fromTwoWords(high, low, 'the durable watermark'),
      mark: { generation, zxid: { epoch, counter }, epochs: { accepted, current }, ...(committed && { committed }) },
    }
  })
}

function decodeCommitPoint(bytes: Buffer): Zxid {
  const record = bytes.subarray(0, wordsLength(COMMIT_WORDS))
  const [epoch, counter] = decodeWords(record, COMMIT_VERSION, COMMIT_WORDS, 'the commit point') as [number, number]
  return { epoch, counter }
}

function unlessCorrupt<T>(decode: () => T): T | undefined {
  try {
    return decode()
  } catch (error) {
    if ((error as ZooKeeperError).code !== 'DATA_CORRUPT') throw error
    return undefined
  }
}

interface WatermarkSlot {
  readonly sequence: number
  readonly mark: Watermark
}
type SlotWords = [number, number, number, number, number, number, number]
