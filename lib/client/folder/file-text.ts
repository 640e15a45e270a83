/**
 * Decodes a file in the encodings in which editors save text: UTF-8 and UTF-16, with or without a byte order mark.
 * Any other encoding is refused, because a wrong guess would change the text.
 */
import { isUtf8 } from 'node:buffer'
import { FileFault } from './file-fault.js'

/**
 * The bytes as text, without a byte order mark.
 *
 * @example textOf(await readFile('limits.json'))
 * @throws FileFault, with the line if it is known: `line 3: not UTF-8; save the file as UTF-8`
 */
export function textOf(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes)
  if (encoding === 'utf-8') {
    const line = firstLineThat(bytes, part => !isUtf8(part))
    if (line !== undefined) throw new FileFault('not UTF-8; save the file as UTF-8', line)
  }
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw new FileFault(`the text is not valid ${encoding.toUpperCase()}; save the file as UTF-8`)
  }
}

/** Configuration begins with an ASCII character. Without a byte order mark, its zero bytes reveal the encoding. */
function encodingOf([a, b, c, d]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((a === 0 && b === 0) || (b === 0 && c === 0 && d === 0) || (a === 0xff && b === 0xfe && c === 0 && d === 0)) {
    throw new FileFault('the encoding is UTF-32; save the file as UTF-8')
  }
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0)) return 'utf-16le'
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== undefined)) return 'utf-16be'
  return 'utf-8'
}

function firstLineThat(bytes: Uint8Array, holds: (line: Uint8Array) => boolean): number | undefined {
  for (let from = 0, line = 1; from < bytes.length; line++) {
    const end = bytes.indexOf(0x0a, from)
    const next = end < 0 ? bytes.length : end + 1
    if (holds(bytes.subarray(from, next))) return line
    from = next
  }
  return undefined
}
