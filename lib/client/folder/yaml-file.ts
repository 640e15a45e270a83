/**
 * Reads and writes YAML 1.2, with merge keys (`<<`).
 *
 * - Plain `yes`, `no`, `on`, `off` and numbers such as `0755` are refused: YAML 1.1 reads other values than YAML 1.2.
 * - A tag that the parser does not know is refused, so no `!secret` becomes an ordinary string.
 * - A file with only comments or bare text is refused. It is usually a truncated file or a Git LFS pointer.
 * - `Values` compares names and resolves aliases, because the parser takes quadratic time for both.
 */
import {
  type Alias,
  Composer,
  type CST,
  Document,
  type ErrorCode,
  isAlias,
  isMap,
  isScalar,
  Lexer,
  type ParsedNode,
  Parser,
  type Scalar,
  type ScalarTag,
  type Tags,
  visit,
  type YAMLError,
  type YAMLMap,
} from 'yaml'
import { FileFault, faultAt, ODD_SPACES, shown, type Warn } from './file-fault.ts'
import { checkNumber, DEPTH_MAX, dateText, FILE_BYTES_MAX, nestingOf, TOO_DEEP } from './value-checks.ts'

const OTHER_IN_1_1 = /^(?:yes|no|on|off)$/i
/** An odd space where YAML needs an ordinary one: as indentation, after `-` or `name:`, and around a value. */
const MISPLACED_SPACE = new RegExp(
  `(?:^|\\n *|^-|^\\S+:)[${ODD_SPACES}]|(?!\\u3000)[${ODD_SPACES}](?:#|$)`, // Japanese text may end in U+3000
)
const TAG = 'tag:yaml.org,2002:'

/** Tags whose values JSON lacks. They keep the form in which they are written. */
const AS_WRITTEN: Tags = [
  { tag: `${TAG}binary`, resolve: (text: string) => text.replace(/\s/g, '') },
  { tag: `${TAG}omap`, collection: 'seq' },
  { tag: `${TAG}pairs`, collection: 'seq' },
]

/** @throws FileFault with line and column */
export function parseYaml(text: string, warn?: Warn): unknown {
  const composer = new Composer({
    customTags: tags => [...AS_WRITTEN, ...tags],
    merge: true,
    uniqueKeys: false,
    intAsBigInt: true,
  })
  const [document, second] = composer.compose(tokensOf(text), true, text.length)
  const fault = document!.errors[0] ?? document!.warnings[0]
  if (fault !== undefined) throw faultAt(text, fault.pos[0], causeOf(fault))
  if (second !== undefined) throw faultAt(text, second.range[0], 'a second document begins here; a file holds one')
  const top = document!.contents
  if (top === null || (isScalar(top) && top.type === 'PLAIN' && top.source === ''))
    throw new FileFault('the file has no value; write {}, or delete it to delete its znode')
  if (isScalar(top) && top.type === 'PLAIN' && typeof top.value === 'string')
    throw faultAt(text, top.range[0], 'the whole file is one text; write name: value, or put the text in quotes')
  const value = new Values(text, warn).of(top)
  if (nestingOf(value) > DEPTH_MAX) throw new FileFault(TOO_DEEP)
  return value
}

/** YAML allows these only as escapes, or YAML 1.1 takes them for line ends. The writer does not escape them. */
const UNPRINTABLE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g

/** YAML 1.1 reads `1e-7` as text, and `1.0e-7` as a number. */
const WITH_POINT: ScalarTag = {
  tag: `${TAG}float`,
  default: true,
  test: /^-?\d\.0e[-+]\d+$/,
  identify: value => typeof value === 'number' && /^-?\de/.test(String(value)),
  resolve: Number,
  stringify: ({ value }) => String(value).replace('e', '.0e'),
}

/** Writes text that YAML 1.1 and YAML 1.2 read alike. */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { compat: 'yaml-1.1', customTags: tags => [WITH_POINT, ...tags] })
  visit(document, {
    Scalar(key, node) {
      const text = node.value
      if (typeof text !== 'string') return
      const isOdd = /^\s|^(?:<<|=)$/.test(text) || text.search(UNPRINTABLE) >= 0 || MISPLACED_SPACE.test(text)
      const hasBareTab = text.includes('\t') && !text.includes('\n')
      if (key === null || isOdd || hasBareTab) node.type = 'QUOTE_DOUBLE'
    },
  })
  return document
    .toString({ lineWidth: 0, doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY })
    .replace(UNPRINTABLE, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Stops at the limit of nesting, before the parser overflows the stack. */
function* tokensOf(text: string): Generator<CST.Token> {
  const parser = new Parser()
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme)
    // The stack also has the document and a scalar.
    if (parser.stack.length > DEPTH_MAX + 2) throw faultAt(text, parser.offset, TOO_DEEP)
  }
  yield* parser.end()
}

const causes: { readonly [Code in ErrorCode]?: string } = {
  BAD_ALIAS: 'an anchor or alias needs a name; put text that begins with & or * in quotes',
  BAD_DIRECTIVE: 'the directive is not known; put text that begins with % in quotes',
  BAD_DQ_ESCAPE: 'a backslash in double quotes begins an escape; double it, or use single quotes',
  BAD_INDENT: 'the indentation does not fit the lines above, or a bracket is not closed',
  BAD_SCALAR_START: 'text cannot begin with this character; put it in quotes',
  BLOCK_AS_IMPLICIT_KEY: 'a value has ": " in it, or the next line is indented too far; use quotes, or align the line',
  BLOCK_IN_FLOW: 'a comma is missing, or a list with "-" stands within brackets',
  KEY_OVER_1024_CHARS: 'a name has more than 1024 characters; write "? " before it',
  MULTILINE_IMPLICIT_KEY: 'expected name: value, with a space after the colon',
  RESOURCE_EXHAUSTION: 'the value is nested too deeply for YAML; write the file as JSON',
  TAB_AS_INDENT: 'YAML allows no tabs as indentation; use spaces',
}

/** Quotes nothing of the file, since the text may be a password. */
function causeOf({ code, message }: YAMLError): string {
  if (code === 'TAG_RESOLVE_FAILED' || code === 'BAD_COLLECTION_TYPE')
    return 'this tag is not known, or does not fit its value; delete it, or put the value in quotes'
  if (code !== 'MISSING_CHAR') return causes[code] ?? 'this cannot stand here; text may need quotes'
  if (message.includes('quote')) return 'a quote is not closed'
  if (message.includes('map values')) return causes.MULTILINE_IMPLICIT_KEY!
  return 'a bracket, comma, colon, dash or space is missing here'
}

interface Anchor {
  value: unknown
  /** The characters of the value with its aliases expanded. Undefined until the value ends. */
  length: number | undefined
}

/** Converts the nodes of a document to values of JSON, in the order of the text. */
class Values {
  readonly #text: string
  readonly #warn: Warn | undefined
  readonly #anchors = new Map<string, Anchor>()
  /** The characters that the aliases so far stand for. */
  #repeated = 0

  constructor(text: string, warn: Warn | undefined) {
    this.#text = text
    this.#warn = warn
  }

  of(node: ParsedNode | null, isName = false): unknown {
    if (node === null) return null
    if (isAlias(node)) return this.#alias(node)
    const anchor: Anchor = { value: undefined, length: undefined }
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, anchor)
    const before = this.#repeated
    if (isScalar(node)) anchor.value = this.#scalar(node, isName)
    else if (isMap(node)) anchor.value = this.#map(node)
    else anchor.value = node.items.map(item => this.of(item))
    anchor.length = node.range[1] - node.range[0] + this.#repeated - before
    return anchor.value
  }

  #alias(node: Alias.Parsed): unknown {
    const name = shown(node.source)
    const { value, length } =
      this.#anchors.get(node.source) ??
      this.#fail(node, 'this alias has no anchor above; text that begins with * needs quotes')
    if (length === undefined) this.#fail(node, `*${name} is within its own anchor, and JSON has no cycles`)
    this.#repeated += length
    if (this.#repeated > FILE_BYTES_MAX)
      this.#fail(node, `the aliases up to here stand for more than ${FILE_BYTES_MAX} characters`)
    return value
  }

  #map(node: YAMLMap.Parsed): unknown {
    const fields = new Map<string, unknown>()
    const names = new Set<unknown>()
    for (const { key, value } of node.items) {
      const isMerge = isScalar(key) && typeof key.value === 'symbol'
      const name = isMerge ? '<<' : this.#name(key)
      if (names.has(name)) this.#fail(key, `the name ${JSON.stringify(shown(name))} is given twice; delete one`)
      names.add(name)
      if (isMerge) this.#merge(fields, this.of(value), key)
      else fields.set(name, this.of(value))
    }
    return node.tag === `${TAG}set` ? [...fields.keys()] : Object.fromEntries(fields)
  }

  #name(key: ParsedNode): string {
    const name = this.of(key, true)
    if (typeof name !== 'object') return String(name)
    return this.#fail(key, 'a name must be text, and this is a list or a map; put text such as {{ name }} in quotes')
  }

  #merge(fields: Map<string, unknown>, sources: unknown, key: ParsedNode): void {
    for (const source of Array.isArray(sources) ? sources : [sources]) {
      if (typeof source !== 'object' || source === null || Array.isArray(source))
        this.#fail(key, '<< takes a map, such as *defaults, or a list of maps')
      for (const [name, value] of Object.entries(source)) fields.getOrInsert(name, value)
    }
  }

  #scalar(node: Scalar.Parsed, isName: boolean): unknown {
    const { value, source, range } = node
    const isPlain = node.type === 'PLAIN'
    if (isPlain && MISPLACED_SPACE.test(this.#text.slice(range[0], range[1])))
      this.#fail(node, 'YAML takes a space here for text; write an ordinary space, or use quotes')
    if (isName || typeof value === 'symbol') return source
    if (value instanceof Date) return dateText(value, source, this.#text, range[0])
    if (typeof value === 'bigint' || typeof value === 'number') return this.#number(node, value)
    if (isPlain && node.tag === undefined && typeof value === 'string' && OTHER_IN_1_1.test(value))
      this.#fail(node, `${value} is true or false in YAML 1.1, and text in YAML 1.2; write true, false or '${value}'`)
    return value
  }

  #number(node: Scalar.Parsed, value: bigint | number): number {
    const source = shown(node.source)
    if (/^[-+]?0\d/.test(source)) this.#fail(node, 'YAML 1.1 reads a leading 0 as octal; write 0o…, or use quotes')
    if (!/\d/.test(source)) this.#fail(node, `JSON has no ${source}; write it as a string`)
    // After `%YAML 1.1`, a number may have underscores, or be in base 60.
    const isDecimal = typeof value === 'number' && !node.source.includes(':')
    checkNumber(isDecimal ? node.source.replaceAll('_', '') : String(value), this.#text, node.range[0], this.#warn)
    return Number(value)
  }

  #fail(node: ParsedNode, cause: string): never {
    throw faultAt(this.#text, node.range[0], cause)
  }
}
