/**
 * Seals the records of one backup file in frames, or opens them, in order. docs/internals/format.md "Backup".
 * - A tag covers the record, its number and the file's header. So frames cannot be changed, moved or left out.
 * - A length is written twice, so a damaged one is not taken for a truncated file.
 */
import { createCipheriv, createDecipheriv, createHash } from 'node:crypto'
import { ZooKeeperError } from '../../model/errors.ts'

export const PREFIX_BYTES = 8
const TAG_BYTES = 16
const NONCE_BYTES = 12
/** Twice the largest frame between peers, in which every chunk fits. */
export const BODY_BYTES_MAX = 8 * 1024 * 1024

export class BackupFrames {
  /** The length of the file so far. */
  bytes: number
  readonly #header: Buffer
  readonly #key: Buffer | undefined
  #count = 0

  constructor(header: Buffer, key: Buffer | undefined) {
    this.bytes = header.length
    this.#header = header
    this.#key = key
  }

  seal(record: Uint8Array): Buffer {
    const prefix = Buffer.alloc(PREFIX_BYTES)
    prefix.writeInt32BE(record.length + TAG_BYTES, 0)
    prefix.writeInt32BE(~(record.length + TAG_BYTES), 4)
    this.bytes += PREFIX_BYTES + record.length + TAG_BYTES
    if (this.#key === undefined) return Buffer.concat([prefix, record, this.#nextHash(record)])
    const cipher = createCipheriv('aes-256-gcm', this.#key, this.#nextNonce()).setAAD(this.#header)
    return Buffer.concat([prefix, cipher.update(record), cipher.final(), cipher.getAuthTag()])
  }

  /** The length of the body that follows. Throws BACKUP_DAMAGED. */
  lengthIn(prefix: Buffer): number {
    const length = prefix.readInt32BE(0)
    if (length === ~prefix.readInt32BE(4) && length > TAG_BYTES && length <= BODY_BYTES_MAX) return length
    throw damaged(`no frame begins at byte ${this.bytes}`)
  }

  /** The record in a body. Throws BACKUP_DAMAGED. */
  open(body: Buffer): Buffer {
    const record = this.#verified(body.subarray(0, -TAG_BYTES), body.subarray(-TAG_BYTES))
    const end = this.bytes + PREFIX_BYTES + body.length
    if (record === undefined) throw damaged(`bytes between ${this.bytes} and ${end} have changed`)
    this.bytes = end
    return record
  }

  #verified(content: Buffer, tag: Buffer): Buffer | undefined {
    if (this.#key === undefined) return this.#nextHash(content).equals(tag) ? content : undefined
    const decipher = createDecipheriv('aes-256-gcm', this.#key, this.#nextNonce(), { authTagLength: TAG_BYTES })
    const record = decipher.setAAD(this.#header).setAuthTag(tag).update(content)
    try {
      decipher.final()
      return record
    } catch {
      return undefined
    }
  }

  #nextHash(record: Uint8Array): Buffer {
    return createHash('sha256')
      .update(this.#header)
      .update(this.#nextNonce())
      .update(record)
      .digest()
      .subarray(0, TAG_BYTES)
  }

  #nextNonce(): Buffer {
    const nonce = Buffer.alloc(NONCE_BYTES)
    nonce.writeUInt32BE(this.#count++, NONCE_BYTES - 4)
    return nonce
  }
}

export function damaged(why: string): ZooKeeperError {
  return new ZooKeeperError('BACKUP_DAMAGED', `the backup is damaged: ${why}`)
}

export function truncated(bytes: number): ZooKeeperError {
  return new ZooKeeperError('BACKUP_TRUNCATED', `the backup is incomplete: it breaks off after ${bytes} bytes`)
}
