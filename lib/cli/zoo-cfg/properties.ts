/**
 * Parses Java properties files, such as `zoo.cfg` and its dynamic file.
 *
 * - Lines, separators, escapes and comments follow `java.util.Properties.load`. The last duplicate key wins.
 * - Keys and values are trimmed, as ZooKeeper trims them.
 */
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.js'
import { EncodingError, textOf } from '../../platform/text-file.js'

/**
 * @example readProperties('dataDir = /var/donn\\u00e9es') // Map { 'dataDir' → '/var/données' }
 * @throws BAD_OPTIONS for a `\u` without four hexadecimal digits, as Java does
 */
export function readProperties(text: string): Map<string, string> {
  const properties = new Map<string, string>()
  for (const line of logicalLines(text)) {
    const [, key = '', value = ''] = /^((?:\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)$/s.exec(line) ?? []
    properties.set(trimmed(unescaped(key, key)), trimmed(unescaped(value, key)))
  }
  return properties
}

/**
 * Text that is not UTF-8 is ISO 8859-1, as in Java.
 * @throws BAD_OPTIONS for UTF-32, and for invalid UTF-16
 */
export function textOrLatin1(bytes: Uint8Array): string {
  try {
    return textOf(bytes)
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error
    if (error.line === undefined) throw new ZooKeeperError('BAD_OPTIONS', error.message)
    return Buffer.from(bytes)
      .toString('latin1')
      .replace(/^\xef\xbb\xbf/, '')
  }
}

/** Puts the name of the file into a BAD_OPTIONS error that `read` throws. */
export function inFile<T>(file: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (!hasCode(error, 'BAD_OPTIONS')) throw error
    throw new ZooKeeperError('BAD_OPTIONS', `${file}: ${reasonIn(error)}`, { cause: error })
  }
}

/** A trailing backslash continues a line, but not a comment. A continuation line is never a comment. */
function* logicalLines(text: string): Generator<string> {
  let begun: string | undefined
  for (const line of text.split(/\r\n|\n|\r/)) {
    const stripped = line.replace(/^[ \t\f]+/, '')
    if (begun === undefined && /^(?:[#!]|$)/.test(stripped)) continue
    const joined: string = (begun ?? '') + stripped
    const isOpen = backslashesAtEnd(stripped) % 2 === 1
    begun = isOpen ? joined.slice(0, -1) : undefined
    if (!isOpen) yield joined
  }
  if (begun !== undefined && begun !== '') yield begun
}

function backslashesAtEnd(line: string): number {
  let at = line.length
  while (line[at - 1] === '\\') at -= 1
  return line.length - at
}

const ESCAPES = new Map(Object.entries({ n: '\n', t: '\t', r: '\r', f: '\f' }))

/** @param key names the line in an error; its value may be a secret */
function unescaped(text: string, key: string): string {
  return text.replace(/\\(?:u([0-9a-fA-F]{4})|(.))/gs, (_, unit: string | undefined, other: string) => {
    if (unit !== undefined) return String.fromCharCode(Number.parseInt(unit, 16))
    if (other !== 'u') return ESCAPES.get(other) ?? other
    const hint = 'write \\\\ for a backslash'
    throw new ZooKeeperError('BAD_OPTIONS', `${key}: \\u must be followed by four hexadecimal digits; ${hint}`)
  })
}

/** Java's `String.trim`: no-break spaces stay. */
function trimmed(text: string): string {
  return text.replace(/^[\0- ]+|[\0- ]+$/g, '')
}
