/**
 * Reads and writes YAML 1.2, with merge keys (`<<`).
 *
 * - Plain `yes`, `no`, `on`, `off` and numbers such as `0755` are refused: YAML 1.1 reads other values than YAML 1.2.
 * - A tag that the parser does not know is refused, so no `!secret` becomes an ordinary string.
 * - A file with only comments or bare text is refused. It is usually a truncated file or a Git LFS pointer.
 */
import { isScalar, LineCounter, parseDocument, type Scalar, stringify, visit } from 'yaml'
import { FileFault } from './file-fault.js'

const OTHER_IN_1_1 = /^(?:yes|no|on|off)$/i

/** @throws FileFault with line and column */
export function parseYaml(text: string): unknown {
  const lineCounter = new LineCounter()
  const document = parseDocument(text, {
    lineCounter,
    prettyErrors: false,
    merge: true,
    stringKeys: true,
    intAsBigInt: true,
    logLevel: 'error',
  })
  const fail = (cause: string, offset: number): never => {
    const { line, col } = lineCounter.linePos(offset)
    throw new FileFault(cause, line, col)
  }
  const [fault] = [...document.errors, ...document.warnings]
  if (fault?.code === 'MULTIPLE_DOCS') fail('a second document begins here; a file holds one', fault.pos[0])
  if (fault !== undefined) fail(fault.message, fault.pos[0])
  const top = document.contents
  if (top === null || (isScalar(top) && top.type === 'PLAIN' && top.source === ''))
    throw new FileFault('the file has no value; write {}, or delete it to delete its znode')
  if (isScalar(top) && top.type === 'PLAIN' && typeof top.value === 'string')
    fail('the whole file is one text; write name: value, or put the text in quotes', top.range[0])
  visit(document, {
    Scalar(key, node) {
      if (key !== 'key' && node.type === 'PLAIN') checkPlain(node, cause => fail(cause, node.range?.[0] ?? 0))
    },
    Alias(_, node) {
      if (node.resolve(document) === undefined) fail(`there is no anchor &${node.source} above`, node.range?.[0] ?? 0)
    },
  })
  try {
    return document.toJS()
  } catch (error) {
    throw new FileFault((error as Error).message) // nested aliases that would exhaust the memory
  }
}

export function formatYaml(value: unknown): string {
  if (typeof value === 'string') return `${JSON.stringify(value)}\n`
  return stringify(value, { compat: 'yaml-1.1', lineWidth: 0 })
}

/** Validates a plain scalar, and converts a bigint to a number, because JSON has no bigints. */
function checkPlain(node: Scalar, fail: (cause: string) => never): void {
  const { value, source = '' } = node
  if (typeof value === 'string' && OTHER_IN_1_1.test(value))
    fail(`${value} is true or false in YAML 1.1, and text in YAML 1.2; write true, false or '${value}'`)
  if (typeof value !== 'bigint' && typeof value !== 'number') return
  if (/^[-+]?0\d/.test(source)) fail(`YAML 1.1 reads ${source} as octal; write 0o… or '${source}'`)
  const number = Number(value)
  if (!Number.isFinite(number)) fail(`JSON has no ${source}; write it as a string`)
  if (typeof value === 'bigint' && !Number.isSafeInteger(number))
    fail(`JavaScript would change the number ${source} to ${number}; write it as a string`)
  node.value = number
}
