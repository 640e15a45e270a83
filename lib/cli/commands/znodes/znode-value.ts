/**
 * Reads znode data from an argument, a file or standard input, and formats it as JSON or as a line of text.
 * No byte is changed: data that is not UTF-8 is shown as Base64.
 */
import { isUtf8 } from 'node:buffer'
import { ZooKeeperError } from '../../../model/errors.ts'
import { type Call, type Operand, refuse } from '../../command.ts'
import { readInput } from '../../input.ts'

export const VALUE: Operand = { name: 'VALUE', optional: true }

export const valueFlags = {
  file: { short: 'f', value: 'FILE', kind: 'file', help: 'takes the value from this file' },
  base64: { help: 'decodes the value from Base64' },
} as const

export const emptyFlag = { 'allow-empty': { help: 'lets an empty value replace another one' } } as const

/** Undefined if neither an argument nor a file is given. The argument `-` means standard input, except after `--`. */
export async function givenValue(
  call: Call<typeof valueFlags>,
  word: string | undefined,
  { flags, isLastLiteral }: Pick<Call<typeof valueFlags>, 'flags' | 'isLastLiteral'> = call,
): Promise<Buffer | undefined> {
  if (word !== undefined && flags.file !== undefined) refuse('VALUE and --file exclude each other')
  // Node.js replaces invalid UTF-8 in arguments with U+FFFD.
  if (word?.includes('\uFFFD')) refuse('VALUE is not UTF-8; give it by --file, --base64 or standard input')
  const file = word === '-' && !isLastLiteral ? word : flags.file
  if (file === undefined && word === undefined) return undefined
  const bytes = file === undefined ? Buffer.from(word!) : await readInput(call, file)
  return flags.base64 ? fromBase64(bytes.toString()) : bytes
}

/** `value` is null for a znode without data. */
export function valueFields(data: Uint8Array | undefined, asBase64 = false) {
  const encoding = asBase64 || (data !== undefined && !isUtf8(data)) ? 'base64' : 'utf8'
  return { value: data === undefined ? null : Buffer.from(data).toString(encoding), encoding } as const
}

/** @example withValue('/a', Buffer.from('blue')) // '/a = blue' */
export function withValue(label: string, data: Uint8Array | undefined): string {
  const { value, encoding } = valueFields(data)
  if (!value) return label
  if (encoding === 'base64') return `${label} = base64:${value}`
  return `${label} = ${/\p{Cc}/u.test(value) ? JSON.stringify(value) : value}`
}

/** Buffer.from skips invalid characters, so the result is encoded again and compared. */
function fromBase64(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64')
  const bare = (encoded: string): string => encoded.replace(/[\s=]/g, '')
  if (bare(bytes.toString('base64')) === bare(text)) return bytes
  throw new ZooKeeperError('FILE_INVALID', 'the value is not Base64')
}
