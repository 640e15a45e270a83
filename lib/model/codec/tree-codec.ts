/**
 * Encodes znodes and sessions for the disk. docs/internals/format.md "Znodes and sessions" has the layouts.
 *
 * - A value is one znode or session in the envelope of checksum.ts, so a flipped bit is always detected (D9, store-4).
 * - The store has the key: the path or the session id. A znode's value does not repeat it, a session's does.
 */

import { crcBytes } from '../crc32.ts'
import { type Acl, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../tree/acl.ts'
import type { SessionRecord } from '../tree/session-record.ts'
import { isSentinel, type StoredZnode, type Znode } from '../tree/znode.ts'
import { DATA_AS_STRING_MAX, keepData, type ZnodeData, type ZnodeSource } from '../tree/znode-data.ts'
import type { Zxid } from '../zxid.ts'
import { asBuffer, CborReader } from './cbor-reader.ts'
import { CborWriter } from './cbor-writer.ts'
import { openEnvelope } from './checksum.ts'
import {
  readAcl,
  readOwner,
  readSession,
  readZxid,
  writeAcl,
  writeOwner,
  writeSession,
  writeZxid,
} from './field-codec.ts'

/** The version of a container or TTL znode. Every other znode has FIRST_ZNODE_VERSION. */
export const ZNODE_VERSION = 2
const FIRST_ZNODE_VERSION = 1
export const SESSION_VERSION = 1
const ZNODE_ITEMS = 16
const SESSION_ITEMS = 4
const ACLS_MAX = 10_000

const writer = new CborWriter()

const KNOWN_ACLS: readonly Acl[] = [OPEN_ACL_UNSAFE, READ_ACL_UNSAFE]

/**
 * Shares equal ACLs and zxids between the znodes of one load. Most znodes have one of a few ACLs.
 * Pass the same instance to each `decodeZnode`.
 */
export class SharedParts {
  /** The last zxid read. The three zxids of a znode are usually equal, as after its create. */
  zxid: Zxid | undefined
  private readonly byBytes = new Map<string, Acl>()
  /** The bytes of `last`. Undefined before the first ACL. */
  private lastBytes: Buffer | undefined
  private last: Acl = []

  /** Reads the ACL that fills the reader's frame up to `end`. It is frozen, like the tree's ACLs. */
  read(reader: CborReader, end: number): Acl {
    const { frame, at } = reader
    const known = this.lastBytes
    if (known === undefined || end - at !== known.length || !reader.skips(known)) {
      this.last = this.lookUp(reader, end)
      this.lastBytes = Buffer.from(frame.subarray(at, end))
    }
    reader.at = end
    return this.last
  }

  private lookUp(reader: CborReader, end: number): Acl {
    const key = reader.frame.toString('latin1', reader.at, end)
    const known = this.byBytes.get(key)
    if (known !== undefined) return known
    const read = readAcl(reader)
    reader.finish()
    const acl = KNOWN_ACLS.find(one => sameAcl(one, read)) ?? Object.freeze(read.map(entry => Object.freeze(entry)))
    // The map stays bounded, however many different ACLs a load has.
    if (this.byBytes.size < ACLS_MAX) this.byBytes.set(key, acl)
    return acl
  }
}

function sameAcl(a: Acl, b: Acl): boolean {
  return (
    a.length === b.length &&
    a.every(({ perms, scheme, id }, at) => {
      const other = b[at]!
      return perms === other.perms && scheme === other.scheme && id === other.id
    })
  )
}

export function encodeZnode(znode: Znode): Uint8Array {
  writer.begin()
  writer.fixed8(isSentinel(znode.owner) ? ZNODE_VERSION : FIRST_ZNODE_VERSION)
  writer.array(ZNODE_ITEMS)
  const { data } = znode
  if (data === null) writer.null()
  else if (typeof data === 'string') writer.latin1(data)
  else writer.bytes(data)
  writeZxid(writer, znode.czxid)
  writeZxid(writer, znode.mzxid)
  writeZxid(writer, znode.pzxid)
  writer.uint53(znode.ctime)
  writer.uint53(znode.mtime)
  writer.int(znode.version)
  writer.int(znode.cversion)
  writer.int(znode.aversion)
  writeOwner(writer, znode.owner)
  // The ACL comes last, so that a reader can look up its bytes without decoding them.
  writeAcl(writer, znode.acl)
  return writer.finishSealed()
}

/**
 * Decodes a znode. Data is a copy of exactly its size, in the tree's in-memory form.
 * Throws DATA_CORRUPT or DATA_TOO_NEW.
 */
export function decodeZnode(bytes: Uint8Array, shared = new SharedParts()): Znode {
  const frame = asBuffer(bytes)
  // A rest pattern would take longer than the decoding.
  const stored = decodeStoredZnode(frame, 0, frame.length, 0, shared)
  const { data, acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner } = stored
  return { data, acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner }
}

const znodeReader = new CborReader(Buffer.alloc(0), 0, 0, 'DATA_CORRUPT')

/**
 * Decodes the znode in frame[start, end) as a tree holds it.
 * `state` is the CRC-32 state after the znode's path. `content` is computed from it and the data.
 * `trusted` skips the checksum, for bytes inside something whose own checksum was verified.
 * With a `source`, short data stay in the frame, and `source` gets their position.
 */
export function decodeStoredZnode(
  frame: Buffer,
  start: number,
  end: number,
  state: number,
  shared: SharedParts,
  trusted = false,
  source?: ZnodeSource,
): StoredZnode {
  const contentEnd = openEnvelope(frame, start, end, ZNODE_VERSION, 'znode', trusted, FIRST_ZNODE_VERSION)
  return readZnode(frame, start, contentEnd, state, shared, source)
}

/** Reads a znode entry without its checksum, in frame[start, contentEnd). */
export function readZnode(
  frame: Buffer,
  start: number,
  contentEnd: number,
  state: number,
  shared: SharedParts,
  source?: ZnodeSource,
): StoredZnode {
  const reader = znodeReader
  reader.reset(frame, start + 1, contentEnd)
  reader.arrayOf(ZNODE_ITEMS)
  let data: ZnodeData = null
  let content = state
  if (source !== undefined) source.dataBytes = 0
  if (!reader.isNull()) {
    const from = reader.skipBytes()
    if (source === undefined || reader.at - from > DATA_AS_STRING_MAX) data = dataOf(frame, from, reader.at)
    else {
      data = ''
      source.dataStart = from
      source.dataBytes = reader.at - from
    }
    content = crcBytes(state, frame, from, reader.at)
  }
  const czxid = readZxid(reader, shared.zxid)
  const mzxid = readZxid(reader, czxid)
  const pzxid = readZxid(reader, mzxid)
  shared.zxid = pzxid
  const ctime = reader.uint53()
  const mtime = reader.uint53()
  const version = reader.int()
  const cversion = reader.int()
  const aversion = reader.int()
  const owner = readOwner(reader)
  if (frame[start] !== (isSentinel(owner) ? ZNODE_VERSION : FIRST_ZNODE_VERSION))
    reader.fail('znode version does not match its owner')
  const acl = shared.read(reader, contentEnd)
  return { data, acl, czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner, content }
}

/** As `keepData`, without creating an array for short data. */
function dataOf(frame: Buffer, start: number, end: number): ZnodeData {
  if (end - start <= DATA_AS_STRING_MAX) return frame.toString('latin1', start, end)
  return keepData(new Uint8Array(frame.buffer, frame.byteOffset + start, end - start).slice())
}

export function encodeSession(session: SessionRecord): Uint8Array {
  writer.begin()
  writer.fixed8(SESSION_VERSION)
  writer.array(SESSION_ITEMS)
  writeSession(writer, session.session)
  writer.uint(session.timeoutMs)
  writer.bytes(session.password)
  return writer.finishSealed()
}

/** Throws DATA_CORRUPT or DATA_TOO_NEW. */
export function decodeSession(bytes: Uint8Array): SessionRecord {
  const frame = asBuffer(bytes)
  const end = openEnvelope(frame, 0, frame.length, SESSION_VERSION, 'session')
  const reader = new CborReader(frame, 1, end, 'DATA_CORRUPT')
  reader.arrayOf(SESSION_ITEMS)
  const record = { session: readSession(reader), timeoutMs: reader.uint(), password: reader.bytes() }
  reader.finish()
  return record
}
