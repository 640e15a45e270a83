/**
 * The export format, JSON Lines: a header, one line for each znode, and an end marker.
 * - The first znode is the root. Every other one comes after its parent.
 * - A file without the end marker is truncated, and is refused.
 * - A znode's line needs only `path`, so scripts can easily write lines. docs/zookeeper/migrating.md has examples.
 */
import { isUtf8 } from 'node:buffer'
import { AclTable } from '../../core/tree/tree-contents.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { type Acl, type AclEntry, OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import { parentOf, validatePath } from '../../model/tree/path.ts'
import type { Znode } from '../../model/tree/znode.ts'
import { bytesOfData, keepData, type ZnodeData } from '../../model/tree/znode-data.ts'
import { formatZxid, later, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { EncodingError, textOf } from '../../platform/text-file.ts'
import { sameAcl, type TreeCopy } from './tree-copy.ts'

const FORMAT = 'vivarium-export'
const VERSION = 1
const LINE_BYTES_MAX = 64 * 1024 * 1024
const LINE_FEED = 0x0a

/** The lines have no line feeds. */
export function* exportLines({ zxid, znodes, ttls }: TreeCopy): Generator<string> {
  // A reader refuses an unknown field in the line of a znode, but not in the header.
  const mapTtls = ttls?.size ? Object.fromEntries([...ttls].sort(([a], [b]) => (a < b ? -1 : 1))) : undefined
  yield JSON.stringify({ format: FORMAT, version: VERSION, zxid: formatZxid(zxid), mapTtls })
  for (const [path, znode] of znodes) yield JSON.stringify(fieldsOf(path, znode))
  yield JSON.stringify({ end: true })
}

export function beginsAsExport(start: Buffer): boolean {
  return start.toString().startsWith(`{"format":"${FORMAT}"`)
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
      const text = textOf(line).trim()
      if (text !== '') parser.add(text)
      number++
    }
    return parser.result()
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof EncodingError)) throw error
    throw new ZooKeeperError('FILE_INVALID', `${name}, line ${number}: ${error.message}`)
  }
}

const NO_HEADER =
  "not the header of vivarium export. Name an export, a backup, a snapshot, or ZooKeeper's dataDir. " +
  'Unpack a compressed file first'

class ExportParser {
  readonly #znodes = new Map<string, Znode>()
  readonly #acls = new AclTable()
  /** Undefined before the header. */
  #zxid: Zxid | undefined
  #ttls: TreeCopy['ttls']
  #hasEnded = false

  add(text: string): void {
    const fields = parsed(text, this.#zxid === undefined ? NO_HEADER : 'not an object of JSON')
    const { end } = fields
    if (this.#hasEnded) throw new SyntaxError('a line after the end')
    if (this.#zxid === undefined) {
      this.#zxid = readHeader(fields)
      this.#ttls = ttlsOf(fields)
    } else if (end === true) this.#hasEnded = true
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
    if (zxid === undefined) throw new SyntaxError('the input is empty. The command that wrote it may have failed')
    if (root === undefined) throw new SyntaxError('the export has no znode')
    if (!this.#hasEnded) throw new SyntaxError('the export is cut off: {"end":true} is missing')
    return { root, znodes: this.#znodes, zxid, epoch: zxid.epoch, ttls: this.#ttls, notes: [] }
  }
}

function readHeader({ format, version, zxid }: Fields): Zxid {
  if (format !== FORMAT || typeof version !== 'number') throw new SyntaxError(NO_HEADER)
  if (version === VERSION) return zxidOf('zxid', zxid)
  throw new ZooKeeperError('DATA_TOO_NEW', `the export has version ${version}, and this release reads ${VERSION}`)
}

function ttlsOf({ mapTtls = {} }: Fields): TreeCopy['ttls'] {
  const ttls = Object(mapTtls) === mapTtls ? Object.entries(mapTtls as Fields) : undefined
  if (!ttls?.every(([, ttl]) => typeof ttl === 'number' && ttl > 0))
    throw new SyntaxError('mapTtls: must be an object with a number above 0 for each path')
  return new Map(ttls as [string, number][])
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

type Fields = { readonly [name: string]: unknown }

function fieldsOf(path: string, znode: Znode): Fields {
  const { acl, ctime, mtime, version, aversion, cversion: sequence } = znode
  const [czxid, mzxid, pzxid] = [znode.czxid, znode.mzxid, znode.pzxid].map(formatZxid)
  const access = sameAcl(acl, OPEN_ACL_UNSAFE) ? {} : { acl }
  return { path, ...dataFields(znode.data), ...access, version, aversion, sequence, czxid, mzxid, pzxid, ctime, mtime }
}

function dataFields(data: ZnodeData): Fields {
  if (data === null) return {}
  const bytes = Buffer.from(bytesOfData(data)!)
  return isUtf8(bytes) && !bytes.includes(0) ? { text: bytes.toString() } : { base64: bytes.toString('base64') }
}

/** @throws SyntaxError that names the field. It never shows data. */
function znodeOf(fields: Fields): [path: string, znode: Znode] {
  const { path, text, base64, acl, version, aversion, sequence, czxid, mzxid, pzxid, ctime, mtime, ...others } = fields
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw new SyntaxError(`there is no field ${JSON.stringify(unknown)}`)
  const invalid = typeof path === 'string' ? validatePath(path) : 'must be a string'
  if (invalid !== undefined) throw new SyntaxError(`path: ${invalid}`)
  const znode: Znode = {
    data: dataOf(text, base64),
    acl: aclOf(acl),
    czxid: zxidOf('czxid', czxid),
    mzxid: zxidOf('mzxid', mzxid),
    pzxid: zxidOf('pzxid', pzxid),
    ctime: whole('ctime', ctime, TIME),
    mtime: whole('mtime', mtime, TIME),
    version: whole('version', version, INT32),
    cversion: whole('sequence', sequence, INT32),
    aversion: whole('aversion', aversion, INT32),
    owner: undefined,
  }
  return [path as string, znode]
}

/** Node.js silently skips or replaces invalid input, so a round trip is used to detect it. */
function dataOf(text: unknown, base64: unknown): ZnodeData {
  if (text === undefined && base64 === undefined) return null
  if (text !== undefined && base64 !== undefined) throw new SyntaxError('text and base64 exclude each other')
  const [name, given, encoding] =
    text === undefined ? (['base64', base64, 'base64'] as const) : (['text', text, 'utf8'] as const)
  const bytes = typeof given === 'string' ? Buffer.from(given, encoding) : undefined
  if (bytes === undefined || bytes.toString(encoding) !== given)
    throw new SyntaxError(`${name}: must be a string of valid ${name}`)
  return keepData(new Uint8Array(bytes))
}

function aclOf(value: unknown = OPEN_ACL_UNSAFE): Acl {
  const isEntry = (entry: Partial<AclEntry> | null) =>
    typeof entry?.scheme === 'string' && typeof entry.id === 'string' && entry.perms !== undefined
  if (!Array.isArray(value) || value.length === 0 || !value.every(isEntry))
    throw new SyntaxError('acl: must be a list of { perms, scheme, id }')
  return value.map(({ perms, scheme, id }) => ({ perms: whole('perms', perms, INT32), scheme, id }))
}

const INT32 = [-(2 ** 31), 2 ** 31 - 1] as const
const TIME = [0, Number.MAX_SAFE_INTEGER] as const

function whole(name: string, value: unknown, [least, most]: readonly [number, number]): number {
  if (value === undefined) return 0
  if (isWhole(value, least, most)) return value
  throw new SyntaxError(`${name}: must be a whole number from ${least} to ${most}`)
}

/** The default is the first zxid: only the server's own znodes have 0. */
function zxidOf(name: string, value: unknown = '0x1'): Zxid {
  const zxid = typeof value === 'string' ? parseZxid(value) : undefined
  if (zxid === undefined) throw new SyntaxError(`${name}: must be a zxid like "0x20000000c"`)
  return zxid
}

/** Reverses `formatZxid`. Undefined for other text, and for a zxid that is negative in ZooKeeper. */
export function parseZxid(text: string): Zxid | undefined {
  return /^0x[0-7]?[0-9a-f]{1,15}$/i.test(text) ? zxidFromBigint(BigInt(text)) : undefined
}
