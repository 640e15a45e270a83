/**
 * The export format, JSON Lines: a header, one line for each znode, and an end marker.
 * - The first znode is the root. Every other one comes after its parent.
 * - A file without the end marker is truncated, and is refused.
 */
import { isUtf8 } from 'node:buffer'
import { AclTable } from '../../core/tree/acl-table.js'
import { ZooKeeperError } from '../../model/errors.js'
import { parentOf } from '../../model/tree/path.js'
import type { Znode } from '../../model/tree/znode.js'
import { formatZxid, later, type Zxid } from '../../model/zxid.js'
import { type Fields, fieldsOf, znodeOf, zxidOf } from './export-line.js'
import type { TreeCopy } from './tree-copy.js'

const FORMAT = 'vivarium-export'
const VERSION = 1
const LINE_BYTES_MAX = 64 * 1024 * 1024
const LINE_FEED = 0x0a

/** The lines have no line feeds. */
export function* exportLines({ zxid, znodes }: TreeCopy): Generator<string> {
  yield JSON.stringify({ format: FORMAT, version: VERSION, zxid: formatZxid(zxid) })
  for (const [path, znode] of znodes) yield JSON.stringify(fieldsOf(path, znode))
  yield JSON.stringify({ end: true })
}

/**
 * @example const copy = await readExport(createReadStream('app.jsonl'), 'app.jsonl')
 * Rejects with FILE_INVALID, which names the line, or with DATA_TOO_NEW.
 */
export async function readExport(chunks: AsyncIterable<Buffer>, name: string): Promise<TreeCopy> {
  const parser = new ExportParser()
  let number = 1
  try {
    for await (const line of linesIn(chunks)) {
      if (!isUtf8(line)) throw new SyntaxError('not UTF-8')
      // Trimming also removes a byte order mark and a carriage return.
      const text = line.toString().trim()
      if (text !== '') parser.add(text)
      number++
    }
    return parser.result()
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new ZooKeeperError('FILE_INVALID', `${name}, line ${number}: ${error.message}`)
  }
}

const NO_HEADER = "not the header of vivarium export. Name an export, a snapshot, or ZooKeeper's dataDir"

class ExportParser {
  readonly #znodes = new Map<string, Znode>()
  readonly #acls = new AclTable()
  /** Undefined before the header. */
  #zxid: Zxid | undefined
  #hasEnded = false

  add(text: string): void {
    const fields = parsed(text, this.#zxid === undefined ? NO_HEADER : 'not an object of JSON')
    const { end } = fields
    if (this.#hasEnded) throw new SyntaxError('a line after the end')
    if (this.#zxid === undefined) this.#zxid = readHeader(fields)
    else if (end === true) this.#hasEnded = true
    else {
      const [path, znode] = znodeOf(fields)
      if (this.#znodes.has(path)) throw new SyntaxError(`${path} occurs twice`)
      if (this.#znodes.size > 0 && !this.#znodes.has(parentOf(path)))
        throw new SyntaxError(`${path} does not come after its parent`)
      this.#znodes.set(path, { ...znode, acl: this.#acls.intern(znode.acl) })
      this.#zxid = [znode.czxid, znode.mzxid, znode.pzxid].reduce(later, this.#zxid)
    }
  }

  result(): TreeCopy {
    const [root] = this.#znodes.keys()
    const zxid = this.#zxid
    if (root === undefined || zxid === undefined) throw new SyntaxError('the export has no znode')
    if (!this.#hasEnded) throw new SyntaxError('the export is cut off: {"end":true} is missing')
    return { root, znodes: this.#znodes, zxid, epoch: zxid.epoch, notes: [] }
  }
}

function readHeader({ format, version, zxid }: Fields): Zxid {
  if (format !== FORMAT || typeof version !== 'number') throw new SyntaxError(NO_HEADER)
  if (version === VERSION) return zxidOf('zxid', zxid)
  throw new ZooKeeperError('DATA_TOO_NEW', `the export has version ${version}, and this release reads ${VERSION}`)
}

function parsed(text: string, message: string): Fields {
  try {
    if (text.startsWith('{')) return JSON.parse(text)
  } catch {
    // The message of JSON.parse quotes the line, which may hold a secret.
  }
  throw new SyntaxError(message)
}

/** `node:readline` would replace invalid UTF-8, and has no limit for a line. */
async function* linesIn(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let begun: Buffer[] = []
  let length = 0
  for await (let chunk of chunks) {
    for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED)) {
      yield Buffer.concat([...begun, chunk.subarray(0, end)])
      chunk = chunk.subarray(end + 1)
      begun = []
      length = 0
    }
    begun.push(chunk)
    length += chunk.length
    if (length > LINE_BYTES_MAX) throw new SyntaxError(`longer than ${LINE_BYTES_MAX} bytes`)
  }
  if (length > 0) yield Buffer.concat(begun)
}
