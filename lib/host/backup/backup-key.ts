/**
 * Derives the secret from a backup key. The same text gives the same secret from a string, a variable or a file.
 * These rules are part of the backup format and must not change. No message shows a key.
 */
import { isUtf8 } from 'node:buffer'
import { ZooKeeperError } from '../../model/errors.js'

const SECRET_BYTES_MIN = 16
const SECRET_BYTES_MAX = 65_536

/** Throws BAD_ARGUMENTS. */
export function secretOf(key: unknown): Uint8Array {
  if (typeof key !== 'string' && !(key instanceof Uint8Array))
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
