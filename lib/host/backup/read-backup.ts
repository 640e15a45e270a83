/** Reads a backup file to its last byte, and verifies all of it. It holds one frame at a time. */
import { BackupCheck, type BackupSummary, type ZnodeCollector } from './backup-check.ts'
import { damaged, PREFIX_BYTES, truncated } from './backup-frames.ts'
import { HEADER_BYTES, newHeader, openHeader } from './backup-header.ts'
import { decodeBackupRecord } from './backup-records.ts'

/**
 * @param collected gets every znode. They are valid only if the promise resolves.
 * Rejects with FILE_INVALID, BACKUP_TRUNCATED, BACKUP_DAMAGED, BACKUP_KEY_WRONG, DATA_TOO_NEW, or as `source` does.
 */
export async function readBackup(
  source: AsyncIterable<Uint8Array>,
  secret: Uint8Array | undefined,
  collected?: ZnodeCollector,
): Promise<BackupSummary> {
  const records = recordsIn(source, secret, collected)
  for (;;) {
    const { done, value } = await records.next()
    if (done) return value
  }
}

/** Verifies a backup that is not encrypted, and yields it as a file with this key. Throws as `readBackup` rejects. */
export async function* copyBackup(
  source: AsyncIterable<Uint8Array>,
  secret: Uint8Array | undefined,
): AsyncGenerator<Uint8Array, BackupSummary> {
  const { header, frames } = await newHeader(secret)
  const records = recordsIn(source, undefined, undefined)
  for (let index = 0; ; index++) {
    const { done, value } = await records.next()
    if (done) return { ...value, bytes: frames.bytes, encrypted: secret !== undefined }
    if (index === 0) yield header
    yield frames.seal(value)
  }
}

/** Yields each record after its check. */
export async function* recordsIn(
  source: AsyncIterable<Uint8Array>,
  secret: Uint8Array | undefined,
  collected: ZnodeCollector | undefined,
): AsyncGenerator<Uint8Array, BackupSummary> {
  const pieces = source[Symbol.asyncIterator]()
  try {
    const input = new Input(pieces)
    const frames = await openHeader(await input.upTo(HEADER_BYTES), secret)
    const check = new BackupCheck(collected)
    while (check.contents === undefined) {
      const body = await input.exactly(frames.lengthIn(await input.exactly(PREFIX_BYTES)))
      const record = frames.open(body)
      check.take(decodeBackupRecord(record))
      yield record
    }
    if ((await input.upTo(1)).length > 0) throw damaged(`other bytes follow its end at byte ${frames.bytes}`)
    return { ...check.contents, bytes: frames.bytes, encrypted: secret !== undefined }
  } finally {
    await pieces.return?.()
  }
}

/** Reads a stream in pieces of given lengths. Each gets a buffer of its own. */
export class Input {
  readonly #pieces: AsyncIterator<Uint8Array>
  #rest: Uint8Array = new Uint8Array(0)
  #position = 0

  constructor(pieces: AsyncIterator<Uint8Array>) {
    this.#pieces = pieces
  }

  async exactly(length: number): Promise<Buffer> {
    const bytes = await this.upTo(length)
    if (bytes.length < length) throw truncated(this.#position)
    return bytes
  }

  /** Returns fewer bytes only at the end of the file. */
  async upTo(length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length)
    for (let filled = 0; ;) {
      const part = this.#rest.subarray(0, length - filled)
      bytes.set(part, filled)
      filled += part.length
      this.#position += part.length
      this.#rest = this.#rest.subarray(part.length)
      if (filled === length) return bytes
      const { done, value } = await this.#pieces.next()
      if (done) return bytes.subarray(0, filled)
      this.#rest = value
    }
  }
}
