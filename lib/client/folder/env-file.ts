/**
 * Reads and writes `.env` files: `NAME=value` lines, as dotenv and `node --env-file` read them. All values are strings.
 *
 * - `'…'` and `` `…` `` keep their text. In `"…"`, `\n` is a line end. Quoted values may span lines.
 * - Variables are not expanded. `$HOME` stays as it is. `${HOME}` is an error, except in `'…'` and `` `…` ``.
 * - What those programs silently skip or truncate is an error here: a line without `=`, an open quote, text after a
 *   closing quote, a `#` that touches an unquoted value, and a no-break space around one. A shell keeps the last two.
 * - A name that stands twice is an error. So are two spellings of one setting with different values.
 */
import { lettersOf } from '../settings/environment.ts'
import { isPlainObject } from '../values/frozen.ts'
import { FileFault, faultAt, ODD_SPACES, shown } from './file-fault.ts'

const BLANK = /[ \t]*(?:#[^\n]*)?(?:\n|$)/y
const NAME = /[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*=[ \t]*/y
const QUOTED = /"([^"]*)"|'([^']*)'|`([^`]*)`/y
const BARE = /[^\n#]*/y
const ODD_START = new RegExp(`^[${ODD_SPACES}]`)
const ODD_END = new RegExp(`[${ODD_SPACES}][ \\t]*$`)

/**
 * @param text with LF as line ends
 * @example parseEnv('export PORT=8080 # http') // { PORT: '8080' }
 * @throws FileFault with line and column
 */
export function parseEnv(text: string): Record<string, string> {
  const values = new Map<string, string>()
  /** The first name of each setting. */
  const spellings = new Map<string, string>()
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
    const start = at
    const name = match(NAME)?.[1] ?? fail('expected NAME=value')
    if (values.has(name)) throw faultAt(text, start, `${shown(name)} is given twice; delete one`)
    const valueStart = at
    if (/["'`]/.test(text[at] ?? '')) {
      const quoted = match(QUOTED) ?? fail(`the quote ${text[at]} is not closed`)
      values.set(name, quoted[1]?.replaceAll('\\n', '\n') ?? quoted[2] ?? quoted[3]!)
      if (match(BLANK) === null) fail('unexpected text after the closing quote')
    } else {
      const value = match(BARE)![0]
      if (ODD_START.test(value) || ODD_END.test(value))
        throw faultAt(text, at - value.length, 'some programs drop the space around this value; delete or quote it')
      const isComment = /[ \t]/.test(text[at - 1]!) || (value === '' && text.startsWith('# ', at))
      if (text[at] === '#' && !isComment) fail('a comment begins here; put the value in quotes')
      match(BLANK)
      values.set(name, value.trim())
    }
    if (!/['`]/.test(text[valueStart] ?? '') && values.get(name)!.includes('${'))
      throw faultAt(
        text,
        text.indexOf('${', valueStart),
        'variables are not expanded; write the value, or use single quotes',
      )
    const first = spellings.get(settingOf(name)) ?? name
    if (values.get(first) !== values.get(name))
      throw faultAt(text, start, `${shown(name)} and ${shown(first)} name the same setting; delete one`)
    spellings.set(settingOf(name), first)
  }
  return Object.fromEntries(values)
}

const settingOf = (name: string) => name.split('__').map(lettersOf).join('.')

/**
 * The value that an .env file gives back: numbers and booleans become strings.
 *
 * @example withTexts({ PORT: 8080 }) // { PORT: '8080' }
 */
export function withTexts(value: unknown): unknown {
  if (!isPlainObject(value)) return value
  const asText = (item: unknown): unknown => (typeof item === 'object' ? item : String(item))
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, asText(item)]))
}

/**
 * @example formatEnv({ PORT: 8080 }) // 'PORT=8080\n'
 * @throws FileFault for a value that the format cannot hold
 */
export function formatEnv(value: unknown): string {
  if (!isPlainObject(value))
    throw new FileFault('an .env file holds names and values, so the znode must hold an object')
  const lines = Object.entries(value).map(([name, item]) => {
    if (!/^[\w.-]+$/.test(name))
      throw new FileFault(`${JSON.stringify(shown(name))} is not a valid name in an .env file`)
    if (typeof item === 'object') throw new FileFault(`${name} is not a scalar, and an .env file holds only scalars`)
    return `${name}=${quote(name, String(item))}`
  })
  return `${lines.join('\n')}\n`
}

function quote(name: string, text: string): string {
  if (/[\r\0\p{Surrogate}]/u.test(text))
    throw new FileFault(
      `${name} has a carriage return, a NUL or half of a surrogate pair, which an .env file cannot hold`,
    )
  if (!/[\n"'`#\\]|\$\{/.test(text) && text === text.trim() && !ODD_START.test(text) && !ODD_END.test(text)) return text
  const sign = ["'", '`'].find(sign => !text.includes(sign))
  if (sign !== undefined) return `${sign}${text}${sign}`
  if (text.includes('"') || text.includes('\\n') || text.includes('${'))
    throw new FileFault(`${name} cannot be quoted: it has every kind of quote`)
  return `"${text}"`
}
