/** Decodes the text files that people write. They are UTF-8, with or without a byte order mark, which is dropped. */

/** A file is not UTF-8. The message never shows its content. */
export class EncodingError extends Error {
  /** The first such line, counted from 1. Undefined for a stream. */
  readonly line: number | undefined

  constructor(line?: number) {
    super('not UTF-8; save the file as UTF-8')
    this.line = line
  }
}

const newDecoder = () => new TextDecoder('utf-8', { fatal: true })
const decoder = newDecoder()

/**
 * @example textOf(Buffer.from('\ufeffa')) // 'a'
 * @throws EncodingError
 */
export function textOf(bytes: Uint8Array): string {
  const text = decoded(decoder, bytes)
  if (text !== undefined) return text
  const lines = Buffer.from(bytes).toString('latin1').split('\n')
  throw new EncodingError(1 + lines.findIndex(line => decoded(decoder, Buffer.from(line, 'latin1')) === undefined))
}

/** `textOf` for a stream. Rejects with EncodingError. */
export async function* textChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const own = newDecoder()
  const next = (chunk?: Uint8Array): string => {
    const text = decoded(own, chunk, chunk !== undefined)
    if (text === undefined) throw new EncodingError()
    return text
  }
  for await (const chunk of chunks) yield next(chunk)
  yield next()
}

function decoded(by: typeof decoder, bytes: Uint8Array | undefined, stream = false): string | undefined {
  // UTF-16 without a byte order mark is valid UTF-8, with a zero beside each letter.
  if (bytes?.includes(0)) return undefined
  try {
    return by.decode(bytes, { stream })
  } catch (error) {
    if (error instanceof TypeError) return undefined
    throw error
  }
}

/**
 * For a secret, which may be random bytes: it never throws, and invalid bytes become U+FFFD.
 * The keys of stored data derive from this text, so these rules must not change.
 */
export function secretTextOf(bytes: Uint8Array): string {
  const [a, b, c, d] = bytes
  const isLittleEndian = (a === 0xff && b === 0xfe) || (b === 0 && d === 0)
  const isBigEndian = (a === 0xfe && b === 0xff) || (a === 0 && c === 0)
  return new TextDecoder(isLittleEndian ? 'utf-16le' : isBigEndian ? 'utf-16be' : 'utf-8').decode(bytes)
}

/** Whether the text has U+FFFD, which replaces invalid bytes, or the control characters that UTF-16 leaves in UTF-8. */
export function isMisread(text: string): boolean {
  return [...text].some(character => character === '\ufffd' || character < '\t')
}

/** Follows the name of a variable. The value stays in use, since a fleet may have run with it. */
export const MISREAD = 'has bytes that are not UTF-8 text, so its value is probably wrong. Save its file as UTF-8'
