/**
 * The default charsets that a ZooKeeper's JVM may have had, as encoders of text.
 * Before Java 18 the locale or the code page of Windows sets that charset, and `file.encoding` overrides it.
 */

import { attempt } from '../../../start/files.ts'

type Encoder = (text: string) => Uint8Array

const ONE_BYTE = [
  ...[1252, 1250, 1251, 1253, 1254, 1255, 1256, 1257, 1258, 874].map(page => `windows-${page}`),
  ...[15, 2, 5, 7].map(part => `iso-8859-${part}`),
  'koi8-r',
]
const TWO_BYTES = ['gbk', 'big5', 'shift_jis', 'euc-jp', 'euc-kr']
/** Java writes `?` for a character that the charset lacks. */
const MISSING = 0x3f

/** All but UTF-8, the most common first. Each table is built when it is reached. */
export function* otherCharsets(): Generator<Encoder> {
  // ASCII and ISO 8859-1.
  for (const end of [0x80, 0x100])
    yield text => Uint8Array.from(text, letter => (letter.charCodeAt(0) < end ? letter.charCodeAt(0) : MISSING))
  for (const name of [...ONE_BYTE, ...TWO_BYTES].filter(hasDecoder)) yield encoderOf(name, TWO_BYTES.includes(name))
}

/** A build of Node.js without full ICU lacks most decoders. */
function hasDecoder(name: string): boolean {
  return attempt(() => new TextDecoder(name).encoding) === name
}

/** Node.js can only decode these charsets, so this inverts the decoder. */
function encoderOf(name: string, hasPairs: boolean): Encoder {
  const decoder = new TextDecoder(name)
  const table = new Map<string, readonly number[]>()
  const add = (...bytes: number[]): void => {
    const letter = decoder.decode(Uint8Array.from(bytes))
    if (letter.length === 1 && !table.has(letter)) table.set(letter, bytes)
  }
  for (let first = 0; first < 0x100; first++) add(first)
  for (let first = 0x81; hasPairs && first < 0xff; first++)
    for (let second = 0x40; second < 0xff; second++) add(first, second)
  return text => Uint8Array.from([...text].flatMap(letter => table.get(letter) ?? MISSING))
}
