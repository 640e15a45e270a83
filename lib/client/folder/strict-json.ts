/**
 * Parses hand-written JSON configuration.
 * - An error names the line and the cause, the same in every version of Node.js.
 * - A number that JavaScript would change and a name with two values are errors, because the loss would go unnoticed.
 * - A file may have comments and trailing commas. A znode may not, because its readers use `JSON.parse`.
 */
import { type Node, type ParseOptions, parseTree, printParseErrorCode, visit } from 'jsonc-parser'
import { faultAt, shown, type Warn } from './file-fault.ts'
import { checkNumber, DEPTH_MAX, TOO_DEEP } from './value-checks.ts'

/** No cause quotes the text, which may be a password. */
const CAUSES: Record<ReturnType<typeof printParseErrorCode>, string> = {
  InvalidSymbol: 'unexpected text; names and strings need double quotes',
  InvalidNumberFormat: 'the number is not valid',
  UnexpectedEndOfNumber: 'the number is not complete',
  PropertyNameExpected: 'expected a name in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected ":"',
  CommaExpected: 'expected ","',
  CloseBraceExpected: 'expected "," or "}"',
  CloseBracketExpected: 'expected "," or "]"',
  EndOfFileExpected: 'expected the end of the file',
  InvalidCommentToken: 'JSON has no comments',
  UnexpectedEndOfComment: 'the comment is not closed',
  UnexpectedEndOfString: 'the string is not closed',
  InvalidUnicode: '\\u must be followed by four hexadecimal digits; write \\\\ for a backslash',
  InvalidEscapeCharacter: 'the string has an unknown escape; write \\\\ for a backslash',
  InvalidCharacter: 'the string has a control character; write \\t for a tab',
  '<unknown ParseErrorCode>': 'not JSON',
}

/**
 * The value of a JSON text, as `JSON.parse` gives it.
 *
 * @example parseJson('{ "burst": 100 }') // { burst: 100 }
 * @throws FileFault such as `line 2, column 9: expected a value`
 */
export function parseJson(text: string, warn?: Warn): unknown {
  return parse(text, { disallowComments: true }, warn)
}

/**
 * Like `parseJson`, for JSON with comments and trailing commas, as in `tsconfig.json`.
 *
 * @example parseJsonFile('[1, 2,] // ports') // [1, 2]
 */
export function parseJsonFile(text: string, warn?: Warn): unknown {
  return parse(text, { allowTrailingComma: true }, warn)
}

function parse(text: string, options: ParseOptions, warn: Warn | undefined): unknown {
  checkSyntax(text, options)
  const sourceOf = ({ offset, length }: Node) => text.slice(offset, offset + length)
  const read = (node: Node): unknown => {
    if (node.type === 'number') checkNumber(sourceOf(node), text, node.offset, warn)
    if (node.type === 'array') return node.children!.map(read)
    if (node.type !== 'object') return node.value
    const earlier = new Map<string, string>()
    const fields = node.children!.map(({ children, offset }) => {
      const [{ value: name }, value] = children as [Node, Node]
      const source = sourceOf(value)
      // By a convention of package.json, the name "//" marks a comment.
      if (name !== '//' && (earlier.get(name) ?? source) !== source)
        throw faultAt(text, offset, `the name ${JSON.stringify(shown(name))} is given twice; delete one`)
      earlier.set(name, source)
      return [name, read(value)]
    })
    return Object.fromEntries(fields)
  }
  return read(parseTree(text, undefined, options)!)
}

/** The parser would go on after an error, and overflow the stack with a deep value. */
function checkSyntax(text: string, options: ParseOptions): void {
  let depth = 0
  const begin = (offset: number): void => {
    if (++depth > DEPTH_MAX) throw faultAt(text, offset, TOO_DEEP)
  }
  const end = () => void depth--
  const onError = (code: number, offset: number): never => {
    throw faultAt(text, offset, CAUSES[printParseErrorCode(code)])
  }
  visit(text, { onObjectBegin: begin, onArrayBegin: begin, onObjectEnd: end, onArrayEnd: end, onError }, options)
}
