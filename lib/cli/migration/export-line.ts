/** A znode as a line of an export (docs/zookeeper.md). Only `path` is required, so scripts can easily write lines. */
import { isUtf8 } from 'node:buffer'
import { type Acl, type AclEntry, OPEN_ACL_UNSAFE } from '../../model/tree/acl.js'
import { validatePath } from '../../model/tree/path.js'
import type { Znode } from '../../model/tree/znode.js'
import { bytesOfData, keepData, type ZnodeData } from '../../model/tree/znode-data.js'
import { formatZxid, type Zxid, zxidFromBigint } from '../../model/zxid.js'
import { sameAcl } from './znode-comparison.js'

export type Fields = { readonly [name: string]: unknown }

export function fieldsOf(path: string, znode: Znode): Fields {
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
export function znodeOf(fields: Fields): [path: string, znode: Znode] {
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
  if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value
  throw new SyntaxError(`${name}: must be a whole number from ${least} to ${most}`)
}

/** The default is the first zxid: only the server's own znodes have 0. */
export function zxidOf(name: string, value: unknown = '0x1'): Zxid {
  const zxid = typeof value === 'string' ? parseZxid(value) : undefined
  if (zxid === undefined) throw new SyntaxError(`${name}: must be a zxid like "0x20000000c"`)
  return zxid
}

/** Reverses `formatZxid`. Undefined for other text, and for a zxid that is negative in ZooKeeper. */
export function parseZxid(text: string): Zxid | undefined {
  return /^0x[0-7]?[0-9a-f]{1,15}$/i.test(text) ? zxidFromBigint(BigInt(text)) : undefined
}
