/**
 * Parses Java properties files, such as `zoo.cfg` and its dynamic file.
 *
 * - Lines, separators, escapes and comments follow `java.util.Properties.load`. The last duplicate key wins.
 * - Keys and values are trimmed, as ZooKeeper trims them.
 */
import { type Pair, parseLines } from 'dot-properties'
import { hasCode, reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { EncodingError, textOf } from '../../platform/text-file.ts'

/**
 * @example readProperties('dataDir = /var/donn\\u00e9es') // Map { 'dataDir' → '/var/données' }
 * @throws BAD_OPTIONS for a `\u` without four hexadecimal digits, as Java does
 */
export function readProperties(text: string): Map<string, string> {
  const properties = new Map<string, string>()
  // The parser continues a key only after an LF.
  const source = text.replace(/\r\n?/g, '\n')
  for (const line of parseLines(source, true)) {
    if (line.type !== 'PAIR') continue
    const { key, value, range } = line as Required<Pair>
    // The parser would drop the backslash of `C:\users`. The error shows no value, which may be a secret.
    if (/\\u(?![\da-fA-F]{4})/.test(source.slice(range[0], range[3]).replace(/\\\\|\\\n[ \t\f]*/g, ''))) {
      const hint = 'write \\\\ for a backslash'
      throw new ZooKeeperError('BAD_OPTIONS', `${key}: \\u must be followed by four hexadecimal digits; ${hint}`)
    }
    properties.set(trimmed(key), trimmed(value))
  }
  return properties
}

/** @throws BAD_OPTIONS for text that is not UTF-8 */
export function cfgText(bytes: Uint8Array): string {
  try {
    return textOf(bytes)
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error
    throw new ZooKeeperError('BAD_OPTIONS', `line ${error.line}: ${error.message}`)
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

/** Java's `String.trim`: no-break spaces stay. */
function trimmed(text: string): string {
  return text.replace(/^[\0- ]+|[\0- ]+$/g, '')
}
