/**
 * A znode as a record of bytes: the numbers, the path in UTF-8, and short data. It exists only in memory, so the layout
 * may change freely. ACL, owner and long data stay objects, beside the record.
 */
import type { Acl } from '../../model/tree/acl.ts'
import type { Owner, StoredZnode } from '../../model/tree/znode.ts'
import type { ZnodeSource } from '../../model/tree/znode-data.ts'
import { getZxid, setZxid } from '../../model/zxid.ts'
import type { Slab } from './slabs.ts'

const PATH_BYTES = 0
const CONTENT = 4
const CZXID = 8
const MZXID = 16
const PZXID = 24
const CTIME = 32
const MTIME = 40
const VERSION = 48
const CVERSION = 52
const AVERSION = 56
/** The data follow the path, up to the end of the record. */
export const PATH = 60

/** A loop writes a shorter path faster than a native call does. */
const LOOP_MAX = 48

/** The fields kept outside the record. Consecutive znodes mostly share one such object. */
export interface Beside {
  readonly acl: Acl
  readonly owner: Owner | undefined
  /** Undefined if the record has the data. */
  readonly data: Uint8Array | null | undefined
}

/** Reuses `known` if it has the same fields. */
export function besideOf({ acl, owner, data: kept }: StoredZnode, known: Beside | undefined): Beside {
  const data = typeof kept === 'string' ? undefined : kept
  return known?.acl === acl && known.owner === owner && known.data === data ? known : { acl, owner, data }
}

export function packedSize(pathBytes: number, { data }: StoredZnode): number {
  return PATH + pathBytes + (typeof data === 'string' ? data.length : 0)
}

export function pack({ bytes, view }: Slab, at: number, path: string, pathBytes: number, znode: StoredZnode): void {
  view.setUint32(at + PATH_BYTES, pathBytes)
  view.setInt32(at + CONTENT, znode.content)
  setZxid(view, at + CZXID, znode.czxid)
  setZxid(view, at + MZXID, znode.mzxid)
  setZxid(view, at + PZXID, znode.pzxid)
  view.setFloat64(at + CTIME, znode.ctime)
  view.setFloat64(at + MTIME, znode.mtime)
  view.setInt32(at + VERSION, znode.version)
  view.setInt32(at + CVERSION, znode.cversion)
  view.setInt32(at + AVERSION, znode.aversion)
  if (pathBytes !== path.length || pathBytes > LOOP_MAX) bytes.write(path, at + PATH)
  else for (let unit = 0; unit < pathBytes; unit++) bytes[at + PATH + unit] = path.charCodeAt(unit)
  if (typeof znode.data === 'string' && znode.data !== '') bytes.write(znode.data, at + PATH + pathBytes, 'latin1')
}

/** Adds short data to a record that was packed without them. A loop copies these faster than a native call does. */
export function packData(
  { view }: Slab,
  at: number,
  { view: from, dataStart, dataBytes, pathBytes }: ZnodeSource,
): void {
  const to = at + PATH + pathBytes
  let n = 0
  for (; n + 4 <= dataBytes; n += 4) view.setInt32(to + n, from.getInt32(dataStart + n, true), true)
  for (; n < dataBytes; n++) view.setUint8(to + n, from.getUint8(dataStart + n))
}

export function unpack({ bytes, view }: Slab, at: number, size: number, beside: Beside): StoredZnode {
  const dataAt = at + PATH + view.getUint32(at + PATH_BYTES)
  return {
    data: beside.data === undefined ? bytes.toString('latin1', dataAt, at + size) : beside.data,
    acl: beside.acl,
    czxid: getZxid(view, at + CZXID),
    mzxid: getZxid(view, at + MZXID),
    pzxid: getZxid(view, at + PZXID),
    ctime: view.getFloat64(at + CTIME),
    mtime: view.getFloat64(at + MTIME),
    version: view.getInt32(at + VERSION),
    cversion: view.getInt32(at + CVERSION),
    aversion: view.getInt32(at + AVERSION),
    owner: beside.owner,
    content: view.getInt32(at + CONTENT),
  }
}

export function unpackPath(slab: Slab, at: number): string {
  return slab.bytes.toString('utf8', at + PATH, pathEnd(slab, at))
}

export function pathEnd({ view }: Slab, at: number): number {
  return at + PATH + view.getUint32(at + PATH_BYTES)
}
