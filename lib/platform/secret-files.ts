/** Reads the files that variables such as `VIVARIUM_SASL_FILE` name. No error shows their content. */
import { createReadStream } from 'node:fs'

/** Bounds the memory for an endless file. Kubernetes has the same limit for a secret. */
const BYTES_MAX = 1024 * 1024

/** Rejects with an Error whose message follows the name of the variable. */
export async function readSecretFile(file: string): Promise<Buffer> {
  const chunks: Buffer[] = []
  try {
    // `end` is inclusive, so a longer file gives one byte more.
    for await (const chunk of createReadStream(file, { end: BYTES_MAX })) chunks.push(chunk)
  } catch (cause) {
    // The message of Node.js quotes the path, which may be the secret itself in the wrong variable.
    throw new Error(`names a file that cannot be read (${(cause as NodeJS.ErrnoException).code})`)
  }
  const bytes = Buffer.concat(chunks)
  if (bytes.length > BYTES_MAX) throw new Error(`names a file of more than ${BYTES_MAX} bytes`)
  return bytes
}

/** The text without its byte order mark and its last line break. Rejects as `readSecretFile`, also if it is empty. */
export async function readSecretText(file: string): Promise<string> {
  const bytes = await readSecretFile(file)
  // Windows PowerShell writes UTF-16.
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : 'utf-8'
  const text = new TextDecoder(encoding).decode(bytes).replace(/\r?\n$/, '')
  if (text === '') throw new Error('names an empty file')
  return text
}
