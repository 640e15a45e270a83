/**
 * The first bytes of a backup file: its format, and how its key is derived. docs/internals/format.md "Backup".
 * - The checksum is verified before the key, so damage is never reported as a wrong key.
 * - A key is refused for a plain backup. Otherwise a forged plain file could stand in for an encrypted one.
 */

import { isUtf8 } from 'node:buffer'
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto'
import { crc32 } from '../../model/codec/checksum.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isBytes } from '../../model/is-bytes.ts'
import { BackupFrames, damaged, truncated } from './backup-frames.ts'

const MAGIC = Buffer.from('vivarium backup\n')
const VERSION = 1
const [PLAIN, AES_256_GCM] = [0, 1]
const [VERSION_AT, CIPHER_AT, SALT_AT, KEY_CHECK_AT, CRC_AT] = [16, 17, 18, 34, 50]
export const HEADER_BYTES = 54
const KEY_BYTES = 32
/** 32 MiB, which fits beside a service in a small container. */
const SCRYPT = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 }

/** Begins a file. Its salt gives it a key of its own, so the frames can count their nonces from 0. */
export async function newHeader(secret: Uint8Array | undefined): Promise<{ header: Buffer; frames: BackupFrames }> {
  const header = Buffer.alloc(HEADER_BYTES)
  header.set([...MAGIC, VERSION, secret === undefined ? PLAIN : AES_256_GCM])
  if (secret !== undefined) header.set(randomBytes(KEY_CHECK_AT - SALT_AT), SALT_AT)
  const derived = secret && (await derive(secret, header))
  header.set(derived?.check ?? [], KEY_CHECK_AT)
  header.writeUInt32BE(crc32(header, 0, CRC_AT), CRC_AT)
  return { header, frames: new BackupFrames(header, derived?.key) }
}

/**
 * @param header is shorter than HEADER_BYTES if the file is
 * Rejects with FILE_INVALID, BACKUP_TRUNCATED, BACKUP_DAMAGED, DATA_TOO_NEW or BACKUP_KEY_WRONG.
 */
export async function openHeader(header: Buffer, secret: Uint8Array | undefined): Promise<BackupFrames> {
  if (!isEncrypted(header)) {
    if (secret === undefined) return new BackupFrames(header, undefined)
    throw wrongKey('the backup is not encrypted, so the key cannot vouch for it. If you trust the file, give no key')
  }
  if (secret === undefined) throw wrongKey('the backup is encrypted, and no key is given')
  const { key, check } = await derive(secret, header)
  if (timingSafeEqual(check, header.subarray(KEY_CHECK_AT, CRC_AT))) return new BackupFrames(header, key)
  throw wrongKey('the backup was encrypted with another key')
}

export function beginsAsBackup(start: Buffer): boolean {
  return start.subarray(0, MAGIC.length).equals(MAGIC)
}

function isEncrypted(header: Buffer): boolean {
  if (!header.subarray(0, MAGIC.length).equals(MAGIC.subarray(0, header.length)))
    throw new ZooKeeperError('FILE_INVALID', 'the file does not begin as a backup does. Unpack it if it is compressed')
  if (header.length < HEADER_BYTES) throw truncated(header.length)
  if (header.readUInt32BE(CRC_AT) !== crc32(header, 0, CRC_AT)) throw damaged('its header has a wrong checksum')
  const [version, cipher] = [header[VERSION_AT]!, header[CIPHER_AT]!]
  if (version === VERSION && cipher <= AES_256_GCM) return cipher === AES_256_GCM
  const why = `the backup has format ${version} and cipher ${cipher}. Use the release that wrote it`
  throw new ZooKeeperError('DATA_TOO_NEW', why)
}

function derive(secret: Uint8Array, header: Buffer): Promise<{ key: Buffer; check: Buffer }> {
  const length = KEY_BYTES + CRC_AT - KEY_CHECK_AT
  return new Promise((resolve, reject) =>
    scrypt(secret, header.subarray(SALT_AT, KEY_CHECK_AT), length, SCRYPT, (error, bytes) =>
      error ? reject(error) : resolve({ key: bytes.subarray(0, KEY_BYTES), check: bytes.subarray(KEY_BYTES) }),
    ),
  )
}

function wrongKey(why: string): ZooKeeperError {
  return new ZooKeeperError('BACKUP_KEY_WRONG', why)
}

const SECRET_BYTES_MIN = 16
const SECRET_BYTES_MAX = 65_536

/**
 * Derives the secret from a backup key. The same text gives the same secret from a string, a variable or a file.
 * These rules are part of the backup format and must not change. Throws BAD_ARGUMENTS. No message shows a key.
 */
export function secretOf(key: unknown): Uint8Array {
  if (typeof key !== 'string' && !isBytes(key))
    throw refused(
      `must be a string or bytes, not ${key === null ? 'null' : typeof key}. Leave it out for no encryption`,
    )
  const text = typeof key === 'string' ? key : textIn(key)
  const secret = Buffer.from(text?.trim().replaceAll('\r\n', '\n').normalize('NFC') ?? key)
  if (secret.length >= SECRET_BYTES_MIN && secret.length <= SECRET_BYTES_MAX) return secret
  const needed = `${SECRET_BYTES_MIN} to ${SECRET_BYTES_MAX}`
  throw refused(`has ${secret.length} bytes, and needs ${needed}. Make one with: openssl rand -hex 32`)
}

/** Undefined for binary data. Windows PowerShell writes UTF-16 with a byte order mark. */
function textIn(bytes: Uint8Array): string | undefined {
  const mark = Buffer.from(bytes.subarray(0, 2)).toString('hex')
  if (bytes.length % 2 === 0 && mark === 'fffe') return Buffer.from(bytes).toString('utf16le')
  if (bytes.length % 2 === 0 && mark === 'feff') return Buffer.from(bytes).swap16().toString('utf16le')
  return isUtf8(bytes) ? Buffer.from(bytes).toString() : undefined
}

function refused(why: string): ZooKeeperError {
  return new ZooKeeperError('BAD_ARGUMENTS', `the key of the backup ${why}`)
}
