/**
 * Reads and writes TOML. Dates and times become strings.
 *
 * - The parser rounds numbers and dates without a word, so each is checked against its text.
 * - A written file has its names in the order of the value. The writer of smol-toml would move tables to the end.
 */
import { parse, TomlDate, TomlError } from 'smol-toml'
import { FileFault, faultAt, shown, type Warn } from './file-fault.ts'
import { checkNumber, DEPTH_MAX, dateText, nestingOf, TOO_DEEP } from './value-checks.ts'

/** @throws FileFault, with line and column of every error in the syntax */
export function parseToml(text: string, warn?: Warn): unknown {
  const value = parsed(text)
  let exact = ''
  let from = 0
  for (const [literal, offset] of bareValuesOf(text)) {
    const replacement = checkBare(literal, text, offset, warn)
    if (replacement === undefined) continue
    exact += text.slice(from, offset) + replacement
    from = offset + literal.length
  }
  // Dotted names nest without brackets, which are all that the parser counts.
  if (nestingOf(value) > DEPTH_MAX) throw new FileFault(TOO_DEEP)
  return from === 0 ? value : parsed(exact + text.slice(from))
}

/** The messages of the parser that name no cause. */
const causes: readonly (readonly [RegExp, string])[] = [
  [/excessively nested/, TOO_DEEP],
  [/^trying to redefine/, 'the name is given twice; delete one'],
  [/^invalid value|in numeric literal/, 'expected a value; text needs quotes'],
  [/^each key-value/, 'expected the end of the line; text needs quotes'],
]

function parsed(text: string): unknown {
  try {
    return parse(text, { integersAsBigInt: 'asNeeded', maxDepth: DEPTH_MAX })
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    // The further lines of the message are a source excerpt.
    const said = error.message.split('\n', 1)[0]!.replace('Invalid TOML document: ', '')
    throw new FileFault(causes.find(([words]) => words.test(said))?.[1] ?? said, error.line, error.column)
  }
}

/** The numbers, dates and booleans of a valid document, each with its offset. */
function* bareValuesOf(text: string): Generator<readonly [string, number]> {
  const tokens = /#[^\n]*|"""|'''|\d{4}-\d\d-\d\d \d[\w:.+-]*|[\w:.+-]+|[^ \t]/g
  const open: string[] = []
  let isValue = false
  for (let found = tokens.exec(text); found !== null; found = tokens.exec(text)) {
    const [token] = found
    if (token[0] === '"' || token[0] === "'") tokens.lastIndex = endOfString(text, tokens.lastIndex, token)
    else if (token === '=') isValue = true
    else if (token === ']' || token === '}') open.pop()
    else if (token === ',' || token === '\n') isValue = open.at(-1) === '['
    else if (isValue && (token === '[' || token === '{')) {
      open.push(token)
      isValue = token === '['
    } else if (isValue && token[0] !== '#') yield [token, found.index]
  }
}

function endOfString(text: string, start: number, quotes: string): number {
  let at = start
  while (at < text.length && !text.startsWith(quotes, at)) at += quotes[0] === '"' && text[at] === '\\' ? 2 : 1
  at += quotes.length
  // A multi-line string may end in quotes of its own.
  while (quotes.length > 1 && text[at] === quotes[0]) at++
  return at
}

/** Returns the TOML text to parse instead, if the parser's value for `literal` is not the one for JSON. */
function checkBare(literal: string, text: string, offset: number, warn: Warn | undefined): string | undefined {
  if (literal === 'true' || literal === 'false') return undefined
  if (/^\d{4}-|^\d\d:/.test(literal)) {
    const date = new TomlDate(literal)
    const exact = dateText(date, literal, text, offset)
    return exact === date.toISOString() ? undefined : `"${exact}"`
  }
  if (/inf|nan/.test(literal)) throw faultAt(text, offset, `JSON has no ${literal}; write it as a string`)
  const digits = literal.replaceAll('_', '')
  const decimal = /^0[xob]/.test(digits) ? String(BigInt(digits)) : digits
  checkNumber(decimal, text, offset, warn)
  // The parser makes a bigint of it.
  return /^[-+]?\d+$/.test(decimal) && !Number.isSafeInteger(Number(decimal)) ? `${decimal}.0` : undefined
}

type Table = Readonly<Record<string, unknown>>

const isTable = (value: unknown): value is Table => typeof value === 'object' && value !== null && !Array.isArray(value)

/** Each header repeats the names above it. Below a longer header, tables are inline. */
const HEADER_LENGTH_MAX = 200

/** @throws FileFault if TOML has no such value */
export function formatToml(value: unknown): string {
  if (!isTable(value)) throw new FileFault('a TOML file is a table, so the znode must hold an object')
  const lines: string[] = []
  addTable(lines, value, '', '')
  return `${lines.join('\n').trimStart()}\n`
}

/** @param prefix the dotted name of the table with a final dot, or nothing for the top one */
function addTable(lines: string[], table: Table, prefix: string, header: string): void {
  const fields = Object.entries(table)
  const isSection = (value: unknown): boolean =>
    prefix.length <= HEADER_LENGTH_MAX &&
    (isTable(value) || (Array.isArray(value) && value.length > 0 && value.every(isTable)))
  // A header takes all lines after it, so only the tables after the last other value get one.
  const inlineCount = fields.findLastIndex(([, value]) => !isSection(value)) + 1
  if (inlineCount > 0 || fields.length === 0 || header.startsWith('[[')) lines.push('', header)
  for (const field of fields.slice(0, inlineCount)) lines.push(assignment(field, prefix))
  for (const [key, value] of fields.slice(inlineCount)) {
    const name = prefix + keyText(key)
    if (Array.isArray(value)) for (const item of value) addTable(lines, item, `${name}.`, `[[${name}]]`)
    else addTable(lines, value as Table, `${name}.`, `[${name}]`)
  }
}

function assignment([key, value]: readonly [string, unknown], prefix: string): string {
  return `${keyText(key)} = ${inline(value, prefix + keyText(key))}`
}

/** @param name for the error */
function inline(value: unknown, name: string): string {
  if (value === null) throw new FileFault(`${shown(name)} has null, and TOML has no such value`)
  if (typeof value === 'string') return quoted(value)
  // A whole number of TOML has 64 bits.
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER) return value.toExponential()
  if (typeof value !== 'object') return String(value)
  const [open, close] = Array.isArray(value) ? '[]' : '{}'
  const parts = Array.isArray(value)
    ? value.map(item => inline(item, name))
    : Object.entries(value).map(field => assignment(field, `${name}.`))
  return parts.length === 0 ? `${open}${close}` : `${open} ${parts.join(', ')} ${close}`
}

function keyText(key: string): string {
  return /^[\w-]+$/.test(key) ? key : quoted(key)
}

function quoted(text: string): string {
  if (/\p{Surrogate}/u.test(text)) throw new FileFault('a string has half of a surrogate pair, which TOML cannot hold')
  return JSON.stringify(text).replaceAll('\x7f', '\\u007f')
}
