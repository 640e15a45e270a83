/**
 * Splits an Apache ZooKeeper txn log of any size into its records.
 *
 *   header · (Adler-32 in 8 bytes · length · txn · 'B')… · preallocated zeros
 *
 * - A torn tail is an unfinished record with no intact record after it. The server has not acknowledged it.
 * - Any other unreadable record is corruption.
 * ZooKeeper: FileTxnLog.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { ZooKeeperError } from '../../../model/errors.ts'
import { adler32 } from '../../../zookeeper/jute/adler32.ts'

const MAGIC = 'ZKLG'
const FILE_HEADER_BYTES = 16
const RECORD_HEADER_BYTES = 12
const END_OF_RECORD = 0x42
const WINDOW_BYTES = 1024 * 1024
const ZEROS = Buffer.alloc(4096)

/**
 * The bytes of each txn.
 * @param onTornTail gets the offset of the unfinished record
 * @throws PROTOCOL_ERROR for damage, after the records before it
 */
export function* recordsOf(file: string, onTornTail: (offset: number) => void): Generator<Buffer, void, undefined> {
  const descriptor = openSync(file, 'r')
  try {
    const log = new LogFile(descriptor)
    let offset = log.hasHeader() ? FILE_HEADER_BYTES : 0
    for (let txn = log.intactAt(offset); txn !== undefined; txn = log.intactAt(offset)) {
      yield txn
      offset += RECORD_HEADER_BYTES + txn.length + 1
    }
    const tail = log.tailAt(offset)
    if (tail === 'damaged') throw new ZooKeeperError('PROTOCOL_ERROR', `an unreadable record (byte ${offset})`)
    if (tail === 'torn') onTornTail(offset)
  } finally {
    closeSync(descriptor)
  }
}

class LogFile {
  readonly #descriptor: number
  readonly #size: number
  #window = Buffer.alloc(0)
  #windowOffset = 0

  constructor(descriptor: number) {
    this.#descriptor = descriptor
    this.#size = fstatSync(descriptor).size
  }

  hasHeader(): boolean {
    return this.#read(0, MAGIC.length).toString('latin1') === MAGIC
  }

  intactAt(offset: number): Buffer | undefined {
    const head = this.#read(offset, RECORD_HEADER_BYTES)
    if (head.length < RECORD_HEADER_BYTES || head.readUInt32BE(0) !== 0) return undefined
    const length = head.readInt32BE(8)
    const start = offset + RECORD_HEADER_BYTES
    if (length <= 0 || this.#byteAt(start + length) !== END_OF_RECORD) return undefined
    const txn = this.#read(start, length)
    return adler32(txn) === head.readUInt32BE(4) ? txn : undefined
  }

  /** Classifies the rest of the file, from an offset without an intact record. */
  tailAt(offset: number): 'clean' | 'torn' | 'damaged' {
    const end = this.#writtenEnd(offset)
    if (end === offset) return 'clean'
    if (end - offset <= RECORD_HEADER_BYTES) return 'torn'
    const head = this.#read(offset, RECORD_HEADER_BYTES)
    const start = offset + RECORD_HEADER_BYTES
    if (head.readUInt32BE(0) !== 0 || end > start + head.readInt32BE(8)) return 'damaged'
    // A corrupt length also points past the end. It shows if records follow, or if fewer bytes match the checksum.
    for (let at = start; at < end; at++)
      if (this.#read(at, 1)[0] === END_OF_RECORD && this.intactAt(at + 1) !== undefined) return 'damaged'
    return adler32(this.#read(start, end - 1 - start)) === head.readUInt32BE(4) ? 'damaged' : 'torn'
  }

  /** The offset at which the file's trailing zeros begin, at least `from`. */
  #writtenEnd(from: number): number {
    let end = from
    for (let at = from; at < this.#size; at += ZEROS.length) {
      const block = this.#read(at, ZEROS.length)
      if (!block.equals(ZEROS.subarray(0, block.length))) end = at + block.findLastIndex(byte => byte !== 0) + 1
    }
    return end
  }

  /** Does not move the window. 0 past the end of the file. */
  #byteAt(offset: number): number {
    return this.#window[offset - this.#windowOffset] ?? this.#fetch(offset, 1)[0] ?? 0
  }

  /** Returns fewer bytes at the end of the file. */
  #read(offset: number, length: number): Buffer {
    if (offset < this.#windowOffset || offset + length > this.#windowOffset + this.#window.length) {
      this.#window = this.#fetch(offset, Math.max(length, WINDOW_BYTES))
      this.#windowOffset = offset
    }
    const start = offset - this.#windowOffset
    return this.#window.subarray(start, start + length)
  }

  #fetch(offset: number, length: number): Buffer<ArrayBuffer> {
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.#size - offset)))
    return bytes.subarray(0, readSync(this.#descriptor, bytes, 0, bytes.length, offset))
  }
}
