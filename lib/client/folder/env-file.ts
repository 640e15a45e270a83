/**
 * Reads and writes `.env` files: `NAME=value` lines, as dotenv and `node --env-file` read them. All values are strings.
 *
 * - `'…'` and `` `…` `` keep their text. In `"…"`, `\n` is a line end. Quoted values may span lines.
 * - Variables are not expanded: `$HOME` stays `$HOME`.
 * - What those programs silently skip or truncate is an error here: a line without `=`, an open quote, text after a
 *   closing quote, and a `#` within an unquoted value.
 */
import { FileFault, faultAt } from './file-fault.js'

const BLANK = /[ \t]*(?:#[^\n]*)?(?:\n|$)/y
const NAME = /[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*=[ \t]*/y
const QUOTED = /"([^"]*)"|'([^']*)'|`([^`]*)`/y
const BARE = /[^\n]*/y

/**
 * @param text with LF as line ends
 * @example parseEnv('export PORT=8080 # http') // { PORT: '8080' }
 * @throws FileFault with line and column
 */
export function parseEnv(text: string): Record<string, string> {
  const values = new Map<string, string>()
  let at = 0
  const match = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at
    const found = pattern.exec(text)
    at = found === null ? at : pattern.lastIndex
    return found
  }
  const fail = (cause: string): never => {
    throw faultAt(text, at, cause)
  }
  while (at < text.length) {
    if (match(BLANK) !== null) continue
    const name = match(NAME)?.[1] ?? fail('expected NAME=value')
    if (/["'`]/.test(text[at] ?? '')) {
      const quoted = match(QUOTED) ?? fail(`the quote ${text[at]} is not closed`)
      values.set(name, quoted[1]?.replaceAll('\\n', '\n') ?? quoted[2] ?? quoted[3]!)
      if (match(BLANK) === null) fail('unexpected text after the closing quote')
    } else {
      const start = at
      const line = match(BARE)![0]
      const comment = line.indexOf('#')
      at = start + comment
      if (comment > 0 && !/\s/.test(line[comment - 1]!)) fail('a comment begins here; put the value in quotes')
      at = start + line.length + 1
      values.set(name, (comment < 0 ? line : line.slice(0, comment)).trim())
    }
  }
  return Object.fromEntries(values)
}

/**
 * @example formatEnv({ PORT: 8080 }) // 'PORT=8080\n'
 * @throws FileFault for a value that the format cannot hold
 */
export function formatEnv(value: unknown): string {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new FileFault('an .env file holds names and values, so the znode must hold an object')
  return Object.entries(value)
    .map(([name, item]) => {
      if (!/^[\w.-]+$/.test(name)) throw new FileFault(`${JSON.stringify(name)} is not a valid name in an .env file`)
      if (typeof item === 'object') throw new FileFault(`${name} is not a scalar, and an .env file holds only scalars`)
      return `${name}=${quote(name, String(item))}\n`
    })
    .join('')
}

function quote(name: string, text: string): string {
  if (/^[^\s"'`#\\][^\n\r"'`#\\]*$/.test(text) && text === text.trim()) return text
  if (text === '') return ''
  const sign = ["'", '`'].find(sign => !text.includes(sign))
  if (sign !== undefined) return `${sign}${text}${sign}`
  if (text.includes('"') || text.includes('\\n'))
    throw new FileFault(`${name} cannot be quoted: it has every kind of quote`)
  return `"${text}"`
}
