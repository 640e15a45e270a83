/**
 * The columnar layout of the states in a piece of znode history. docs/internals/format.md "Znode history".
 * - A write only stores numbers and concatenates strings, which V8 flattens later, once per piece. Encoding each state
 *   separately took twice as long in profiles.
 * - The columns reference no znode, so replaced znodes can be garbage-collected early.
 */
import { type SessionId, sessionIdFromWords } from '../ids.ts'
import type { ReplacedState, ReplacedZnode } from '../tree/history-piece.ts'
import { bytesOfData, keepData, type ZnodeData } from '../tree/znode-data.ts'
import { getZxid, setZxid, type Zxid } from '../zxid.ts'
import { CborReader } from './cbor-reader.ts'
import type { CborWriter } from './cbor-writer.ts'
import { readAcl, readOwner, writeAcl, writeOwner } from './field-codec.ts'
import { addPath } from './path-filter.ts'

/** The first byte. The legacy layout begins with a length, which is never that large. */
export const COLUMNS_MAGIC = 0xff
const COLUMNS = 5

/** Byte offsets in the row of a state. */
const ZXID = 0
const TIME = 8
const PATH_LENGTH = 16
const DATA_LENGTH = 20
const CZXID = 24
const MZXID = 32
const CTIME = 40
const MTIME = 48
const VERSION = 56
const AVERSION = 60
const ROW_BYTES = 64
/** A frame of the journal has a piece of a few states. */
const ROWS_AT_FIRST = 8
const ROWS_REUSED_MAX = 512
const SESSION_BYTES = 8

/** Sentinels for the data length. */
const NULL_DATA = -1
const NO_ZNODE = -2

/** Begins the path of a row that names the author of a session. No query matches it. */
const AUTHOR = '@'

/** An ACL and an owner. They apply from the state with index `from` on. */
interface AccessRun extends Pick<ReplacedState, 'acl' | 'owner'> {
  readonly from: number
}

/** Collects the states of one piece. Each piece gets a new one: V8 stores new strings faster in a young object. */
export class StateColumns {
  #rows: DataView
  #count = 0
  #paths = ''
  #sessions = ''
  /** `#earlierData` has the data up to the last long value, `#data` the short values after it. */
  #earlierData: Uint8Array[] = []
  #data = ''
  #accessRuns: AccessRun[] = []
  #lastAccessRun: AccessRun | undefined
  readonly #namedSessions = new Set<SessionId>()

  /** @param former the columns of the previous piece. Their row buffer is reused unless a large txn made it grow. */
  constructor(former?: StateColumns) {
    const fits = former !== undefined && former.#count <= ROWS_REUSED_MAX
    this.#rows = fits ? former.#rows : new DataView(new ArrayBuffer(ROWS_AT_FIRST * ROW_BYTES))
  }

  get count(): number {
    return this.#count - this.#namedSessions.size
  }

  add({ path, before, zxid, time, session, author }: ReplacedZnode): void {
    if (author !== undefined && !this.#namedSessions.has(session)) {
      this.#namedSessions.add(session)
      this.add({ path: AUTHOR + author, before: undefined, zxid, time, session })
    }
    const from = this.#count++
    const row = from * ROW_BYTES
    if (row === this.#rows.byteLength) this.#grow()
    const rows = this.#rows
    this.#paths += path
    this.#sessions += session
    setZxid(rows, row + ZXID, zxid)
    rows.setFloat64(row + TIME, time)
    rows.setUint32(row + PATH_LENGTH, path.length)
    if (before === undefined) {
      rows.setInt32(row + DATA_LENGTH, NO_ZNODE)
      for (let at = row + CZXID; at < row + ROW_BYTES; at += 4) rows.setUint32(at, 0)
      return
    }
    const { data, acl, owner } = before
    rows.setInt32(row + DATA_LENGTH, data === null ? NULL_DATA : data.length)
    setZxid(rows, row + CZXID, before.czxid)
    setZxid(rows, row + MZXID, before.mzxid)
    rows.setFloat64(row + CTIME, before.ctime)
    rows.setFloat64(row + MTIME, before.mtime)
    rows.setInt32(row + VERSION, before.version)
    rows.setInt32(row + AVERSION, before.aversion)
    if (typeof data === 'string') this.#data += data
    else if (data !== null) this.#addLong(data)
    if (this.#lastAccessRun?.acl === acl && this.#lastAccessRun.owner === owner) return
    this.#lastAccessRun = { from, acl, owner }
    this.#accessRuns.push(this.#lastAccessRun)
  }

  /** Adds all paths to a filter (path-filter.ts). */
  addPaths(filter: Uint8Array): void {
    for (let state = 0, end = 0; state < this.#count; state++) {
      const start = end
      end += this.#rows.getUint32(state * ROW_BYTES + PATH_LENGTH)
      addPath(filter, this.#paths, start, end)
    }
  }

  write(writer: CborWriter): void {
    writer.fixed8(COLUMNS_MAGIC)
    writer.array(COLUMNS)
    writer.bytes(new Uint8Array(this.#rows.buffer, 0, this.#count * ROW_BYTES))
    writer.longText(this.#paths)
    writer.bytes(Buffer.from(this.#sessions, 'hex'))
    if (this.#earlierData.length === 0) writer.latin1(this.#data)
    else writer.joinedBytes([...this.#earlierData, bytesOfData(this.#data)!])
    writer.array(this.#accessRuns.length)
    for (const { from, acl, owner } of this.#accessRuns) {
      writer.array(3)
      writer.uint(from)
      writeOwner(writer, owner)
      writeAcl(writer, acl)
    }
  }

  #addLong(data: Uint8Array): void {
    this.#earlierData.push(bytesOfData(this.#data)!, data)
    this.#data = ''
  }

  #grow(): void {
    const larger = new Uint8Array(2 * this.#rows.byteLength)
    larger.set(new Uint8Array(this.#rows.buffer))
    this.#rows = new DataView(larger.buffer)
  }
}

/** The states that `wanted` accepts, in order. They share no memory with `frame`. Throws DATA_CORRUPT. */
export function readColumns(frame: Buffer, wanted: (path: string, zxid: Zxid) => boolean): ReplacedZnode[] {
  const reader: CborReader = new CborReader(frame, 1, frame.length, 'DATA_CORRUPT')
  reader.arrayOf(COLUMNS)
  const rows = readView(reader)
  const paths = reader.text()
  const sessions = readView(reader)
  const allData = frame.subarray(reader.skipBytes(), reader.at)
  const accessRuns = Array.from({ length: reader.array() }, () => readAccessRun(reader))
  reader.finish()
  const count = sessions.byteLength / SESSION_BYTES
  if (!Number.isInteger(count) || rows.byteLength !== count * ROW_BYTES) reader.fail('columns of different lengths')

  const found: ReplacedZnode[] = []
  const authors = new Map<SessionId, string>()
  let pathEnd = 0
  let dataEnd = 0
  let held = -1
  for (let state = 0; state < count; state++) {
    const row = state * ROW_BYTES
    const dataLength = rows.getInt32(row + DATA_LENGTH)
    const pathStart = pathEnd
    pathEnd += rows.getUint32(row + PATH_LENGTH)
    dataEnd += Math.max(dataLength, 0)
    if (accessRuns[held + 1]?.from === state) held += 1
    const path = paths.slice(pathStart, pathEnd)
    const zxid = getZxid(rows, row + ZXID)
    const isAuthor = path.startsWith(AUTHOR)
    if (!isAuthor && !wanted(path, zxid)) continue
    const at = state * SESSION_BYTES
    const session = sessionIdFromWords(sessions.getUint32(at), sessions.getUint32(at + 4))
    if (isAuthor) {
      authors.set(session, path.slice(AUTHOR.length))
      continue
    }
    let before: ReplacedState | undefined
    if (dataLength !== NO_ZNODE) {
      const data = dataLength === NULL_DATA ? null : copyOf(allData.subarray(dataEnd - dataLength, dataEnd))
      before = stateIn(rows, row, data, accessRuns[held] ?? reader.fail('a replaced state without an ACL'))
    }
    const author = authors.get(session)
    found.push({ path, before, zxid, time: rows.getFloat64(row + TIME), session, ...(author && { author }) })
  }
  if (pathEnd !== paths.length || dataEnd !== allData.length) reader.fail('columns of different lengths')
  return found
}

function stateIn(rows: DataView, row: number, data: ZnodeData, { acl, owner }: AccessRun): ReplacedState {
  return {
    data,
    acl,
    czxid: getZxid(rows, row + CZXID),
    mzxid: getZxid(rows, row + MZXID),
    ctime: rows.getFloat64(row + CTIME),
    mtime: rows.getFloat64(row + MTIME),
    version: rows.getInt32(row + VERSION),
    aversion: rows.getInt32(row + AVERSION),
    owner,
  }
}

function readView(reader: CborReader): DataView {
  const { buffer, byteOffset } = reader.frame
  const start = reader.skipBytes()
  return new DataView(buffer, byteOffset + start, reader.at - start)
}

/** The ACL is frozen, because states share it. */
function readAccessRun(reader: CborReader): AccessRun {
  reader.arrayOf(3)
  const from = reader.uint()
  const owner = readOwner(reader)
  return { from, owner, acl: Object.freeze(readAcl(reader).map(entry => Object.freeze(entry))) }
}

function copyOf(bytes: Uint8Array): ZnodeData {
  const kept = keepData(bytes)
  return kept === bytes ? new Uint8Array(bytes) : kept
}
