/**
 * Encodes a snapshot for transfer between two stores, in chunks of whole entries. docs/internals/format.md "Snapshot
 * chunk".
 *
 * - An entry is the key and the stored value of a znode or session, as on disk.
 * - A chunk has at most 256 KiB. A larger entry gets its own: a znode's data may have 1 MiB, a frame 4 MiB.
 * - Each chunk has a CRC32, and so has each value. The state digest shows that no chunk is missing.
 */
import { ZooKeeperError } from '../errors.ts'
import { asBuffer, utf8 } from './cbor-reader.ts'
import { CborWriter } from './cbor-writer.ts'
import { openEnvelope, uint32At } from './checksum.ts'

const SNAPSHOT_CHUNK_VERSION = 1
export const SNAPSHOT_CHUNK_BYTES_MAX = 256 * 1024
/** The bytes of version, count and CRC32. */
const CHUNK_OVERHEAD = 9
const ENTRY_OVERHEAD = 9
const COUNT_AT = 1

export type SnapshotEntryKind = 'node' | 'session'
export interface SnapshotEntry {
  readonly kind: SnapshotEntryKind
  /** A znode's path, a session's id. */
  readonly key: string
  readonly value: Uint8Array
}

const kinds: readonly SnapshotEntryKind[] = ['node', 'session']

export class SnapshotChunkWriter {
  private readonly writer: CborWriter
  private readonly bytesMax: number
  private count = 0

  constructor(bytesMax = SNAPSHOT_CHUNK_BYTES_MAX, writer = new CborWriter()) {
    this.writer = writer
    this.bytesMax = bytesMax
  }

  /** Adds an entry. If it does not fit, it begins a new chunk, and the full one is returned. */
  add(kind: SnapshotEntryKind, key: string, value: Uint8Array): Uint8Array | undefined {
    return this.addBytes(kind, Buffer.from(key, 'utf8'), value)
  }

  /** As `add`, with the key in UTF-8. */
  addBytes(kind: SnapshotEntryKind, key: Uint8Array, value: Uint8Array): Uint8Array | undefined {
    const entryBytes = ENTRY_OVERHEAD + key.length + value.length
    const full = this.count > 0 && this.writer.length + 4 + entryBytes > this.bytesMax ? this.end() : undefined
    if (this.count === 0) this.begin()
    this.writer.fixed8(kinds.indexOf(kind))
    this.writer.fixed32(key.length)
    this.writer.raw(key)
    this.writer.fixed32(value.length)
    this.writer.raw(value)
    this.count++
    return full
  }

  /** Returns the last chunk, or undefined if it has no entries. */
  end(): Uint8Array | undefined {
    if (this.count === 0) return undefined
    this.writer.patch32(COUNT_AT, this.count)
    this.count = 0
    return this.writer.finishSealed()
  }

  private begin(): void {
    this.writer.begin()
    this.writer.fixed8(SNAPSHOT_CHUNK_VERSION)
    this.writer.fixed32(0)
  }
}

/**
 * Reads a chunk entry by entry, as offsets into its bytes. It allocates only what the caller requests.
 * The constructor verifies the checksum of the whole chunk. Throws DATA_CORRUPT or DATA_TOO_NEW.
 */
export class SnapshotChunkReader {
  readonly frame: Buffer
  /** The number of entries. */
  readonly count: number
  kind: SnapshotEntryKind = 'node'
  keyStart = 0
  keyEnd = 0
  valueStart = 0
  valueEnd: number
  readonly #end: number
  #left: number

  constructor(bytes: Uint8Array) {
    this.frame = asBuffer(bytes)
    this.#end = openEnvelope(this.frame, 0, this.frame.length, SNAPSHOT_CHUNK_VERSION, 'snapshot chunk')
    if (this.frame.length < CHUNK_OVERHEAD) throw corrupt('shorter than its header')
    this.count = uint32At(this.frame, COUNT_AT)
    this.#left = this.count
    this.valueEnd = CHUNK_OVERHEAD - 4
  }

  /** Moves to the next entry. Returns false after the last one. */
  next(): boolean {
    let at = this.valueEnd
    if (this.#left === 0) {
      if (at !== this.#end) throw corrupt('trailing bytes after the last entry')
      return false
    }
    this.#left--
    if (this.#end - at < ENTRY_OVERHEAD) throw corrupt('fewer entries than its count')
    const kind = kinds[this.frame[at]!]
    if (kind === undefined) throw corrupt('unknown kind of entry')
    this.kind = kind
    const keyLength = uint32At(this.frame, at + 1)
    at += 5
    if (keyLength > this.#end - at - 4) throw corrupt('key longer than its chunk')
    this.keyStart = at
    at += keyLength
    this.keyEnd = at
    const valueLength = uint32At(this.frame, at)
    at += 4
    if (valueLength > this.#end - at) throw corrupt('value longer than its chunk')
    this.valueStart = at
    this.valueEnd = at + valueLength
    return true
  }

  key(): string {
    const { frame, keyStart, keyEnd } = this
    for (let at = keyStart; at < keyEnd; at++) if (frame[at]! > 0x7f) return readKey(frame, keyStart, keyEnd)
    return frame.toString('latin1', keyStart, keyEnd)
  }

  keyBytes(): Buffer {
    return this.frame.subarray(this.keyStart, this.keyEnd)
  }

  /** A view onto the chunk. */
  value(): Uint8Array {
    const { frame, valueStart, valueEnd } = this
    return new Uint8Array(frame.buffer, frame.byteOffset + valueStart, valueEnd - valueStart)
  }
}

/** Verifies and decodes a chunk. Values are views onto the chunk. Throws DATA_CORRUPT or DATA_TOO_NEW. */
export function decodeSnapshotChunk(bytes: Uint8Array): readonly SnapshotEntry[] {
  const reader = new SnapshotChunkReader(bytes)
  const entries: SnapshotEntry[] = []
  while (reader.next()) entries.push({ kind: reader.kind, key: reader.key(), value: reader.value() })
  return entries
}

function readKey(frame: Buffer, start: number, end: number): string {
  try {
    return utf8.decode(frame.subarray(start, end))
  } catch {
    throw corrupt('key is not UTF-8')
  }
}

function corrupt(why: string): ZooKeeperError {
  return new ZooKeeperError('DATA_CORRUPT', `snapshot chunk: ${why}`)
}
