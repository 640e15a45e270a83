/** Reads the files that variables such as `VIVARIUM_SASL_FILE` name, once at a start. No error shows their content. */
import { accessSync, closeSync, constants, openSync, readSync } from 'node:fs'
import { secretTextOf } from './text-file.ts'

/** Bounds the memory for an endless file. Kubernetes has the same limit for a secret. */
const BYTES_MAX = 1024 * 1024

/** The text without its byte order mark and its last line break. The message of an error follows a variable's name. */
export function readSecretText(file: string): string {
  let bytes: Buffer
  try {
    bytes = readUpTo(file, BYTES_MAX + 1)
  } catch (error) {
    throw new Error(cannotRead(error))
  }
  if (bytes.length > BYTES_MAX) throw new Error(`names a file of more than ${BYTES_MAX} bytes`)
  const text = decodeSecret(bytes).replace(/\r?\n$/, '')
  if (text.trim() === '') throw new Error('names an empty file')
  return text
}

/** Random bytes may begin like UTF-16 by chance. They must give the secret that release 0.3 has read from them. */
export function decodeSecret(bytes: Buffer): string {
  const text = secretTextOf(bytes)
  const isText = (bytes[0] === 0xff && bytes[1] === 0xfe) || /^[\t\n\r -\u07ff]*$/.test(text)
  return isText ? text : new TextDecoder().decode(bytes)
}

/** For a file that another part reads. It is not opened, because a pipe can be read only once. */
export function whyUnreadable(file: string): string | undefined {
  try {
    return void accessSync(file, constants.R_OK)
  } catch (error) {
    return cannotRead(error)
  }
}

/** The message of Node.js quotes the path, which may be the secret itself in the wrong variable. */
function cannotRead(error: unknown): string {
  return `names a file that cannot be read (${(error as NodeJS.ErrnoException).code})`
}

/** The size of a pipe is not known in advance. */
function readUpTo(file: string, count: number): Buffer {
  const buffer = Buffer.alloc(count)
  const descriptor = openSync(file, 'r')
  try {
    for (let length = 0; ;) {
      const read = length < count ? readSync(descriptor, buffer, length, count - length, null) : 0
      if (read === 0) return buffer.subarray(0, length)
      length += read
    }
  } finally {
    closeSync(descriptor)
  }
}
